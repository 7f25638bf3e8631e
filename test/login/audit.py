# SPDX-License-Identifier: Apache-2.0
"""Reading and checking the audit log."""

import hashlib
import json

from terminal import Terminal
from waiting import until


def sequences(text: str) -> list[int]:
    return [json.loads(line)["sequence"] for line in text.splitlines()]


def make_records(terminal: Terminal, count: int) -> None:
    for i in range(count):
        terminal.post("/v1/lake/namespaces/shop/properties", {"updates": {"n": str(i)}})


def tail_and_search(terminal: Terminal) -> None:
    terminal.serve_shop()
    etl = f"--token {terminal.token_of('etl')}"
    terminal.tarn("grant read on namespace shop to etl")
    terminal.tarn(f"table drop shop.orders --yes {etl}", code=5)
    terminal.tarn(f"audit tail {etl}", "tarn explain", 5)
    terminal.tarn("audit tail", "namespace shop in lake  [grant read user:etl]")
    make_records(terminal, 20)
    last = terminal.json("audit verify")["last"]
    assert sequences(terminal.tarn("audit tail -o json")) == list(range(last - 19, last + 1))
    assert sequences(terminal.tarn("audit tail -n 1 -o json")) == [last]
    assert sequences(terminal.tarn("audit tail --after 1 -n 2 -o json")) == [2, 3]
    terminal.tarn(f"audit tail --after {last + 1}", "the newest record is", 3)
    assert terminal.tarn("audit search --for etl --outcome denied", "shop.orders").count("\n") == 1
    denied = terminal.json("audit search --outcome denied --since 1h")
    assert terminal.json(f"audit search --operation {denied['operation'].lower()} ORDERS") == denied
    assert terminal.tarn("audit search --since 2100-01-01") == ""
    terminal.start("audit tail --follow -n 1 -o json", "follower")
    until(lambda: terminal.read("follower.out"))
    terminal.tarn("role create late")
    until(lambda: terminal.read("follower.out").count("\n") == 2)
    assert sequences(terminal.read("follower.out")) == [last, last + 1]


def record_names_an_object_once(terminal: Terminal) -> None:
    terminal.serve_shop()
    shop = {"type": "namespace", "namespace": ["shop"]}
    terminal.post("/management/v1/access/changes", {"changes": [
        {"action": "grant", "subject": f"user:u{i}", "privileges": ["read"], "on": on}
        for i in range(20) for on in (shop, {**shop, "type": "table", "name": "orders"})]})
    assert len(terminal.json("audit tail -n 1")["objects"]) == 2


def verify_finds_the_first_bad_record(terminal: Terminal) -> None:
    terminal.serve_shop()
    terminal.tarn("""ns create '"größe / \\ ""x"" \u2028"'""")
    make_records(terminal, 2)
    terminal.tarn("audit verify", "records 1 to 6 are intact")
    lines = terminal.tarn("audit tail --after 0 -o json").split("\n")[:-1]
    forged = lines[2].replace("user:admin", "user:other").rpartition(',"hash":')[0]
    forged += f',"hash":"{hashlib.sha256(forged.encode()).hexdigest()}"}}'
    for changed, says, code in [
        (lines, json.loads(lines[-1])["hash"], 0),
        (lines[2:], "records 3 to 6 are intact; earlier ones could not be checked", 0),
        ([*lines[:2], lines[2].replace("admin", "other")], "record 3 (line 3) is changed", 1),
        ([*lines[:2], forged, *lines[3:]], "record 4 (line 4) does not have the hash", 1),
        (lines[:2] + lines[3:], "record 3 (line 3) is missing", 1),
        (lines[:2] + lines[1:], "record 2 (line 3) is repeated", 1),
        ([lines[0], lines[1][:-5]], "record 2 (line 2) is not JSON", 1),
        ([], "no records", 1),
    ]:
        terminal.write("audit.jsonl", "".join(f"{line}\n" for line in changed))
        terminal.tarn("audit verify --file audit.jsonl", says, code)


def reader_falls_behind(terminal: Terminal) -> None:
    terminal.serve_shop("--audit.keep 5")
    make_records(terminal, 10)
    terminal.tarn("audit verify", "records 9 to 13 are intact; earlier")
    kept = terminal.tarn("audit tail --after 2 -o json", "records 3 to 8 are missing", 7)
    assert sequences(kept) == [9, 10, 11, 12, 13]
    terminal.start("audit tail --follow --after 2", "follower")
    until(lambda: "records 3 to 8 are missing" in terminal.read("follower.err"))


CASES = [record_names_an_object_once,
         tail_and_search, verify_finds_the_first_bad_record, reader_falls_behind]
