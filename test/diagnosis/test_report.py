# SPDX-License-Identifier: Apache-2.0
"""The draft of a post-mortem: of a real cluster, and of bundles with exactly known records."""

import io
import json
import os
import re
import struct
import tarfile
from typing import Any

import debug
from harness import ROOT, Group, expect

import faults  # isort: skip (debug.py has put its folder on the path)
from waiting import until

START_S = 1_800_000_000  # 2027-01-15T08:00:00Z
ABOUT, EVENT, STATUS, SAMPLE, END, CONDITIONS = 1, 2, 3, 4, 6, 7
Record = tuple[float, int, Any]  # seconds after START_S, kind, payload


def crc32c(data: bytes) -> int:
    """Bit by bit: the records here are small."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def run_of(records: list[Record], run: int = 1, lost: tuple[int, ...] = ()) -> bytes:
    """A run that starts at second 0, without the records that have the numbers in `lost`."""
    start: list[Record] = [(0, ABOUT, {"version": "9.9.9", "host": "h"}), (0, SAMPLE, "up 1\n"),
                           (0, CONDITIONS, [])]
    stream = b""
    for number, (second, kind, payload) in enumerate(start + records):
        text = payload if kind == SAMPLE else json.dumps(payload, separators=(",", ":"))
        age_ns = int(second * 1e9)
        rest = struct.pack("<IBBHQQQQ", len(text), 1, kind, 0, run, number,
                           START_S * 10**9 + age_ns, age_ns) + text.encode()
        stream += b"" if number in lost else b"\x1eTR\x01" + struct.pack("<I", crc32c(rest)) + rest
    return stream


def bundle_of(group: Group, nodes: dict[str, bytes], **fields: Any) -> str:
    """A bundle of running nodes. `fields` go into the manifest's entry of each."""
    manifest = {"format": 1, "taken-ms": (START_S + 9000) * 1000, "nodes": [
        {"name": name, "state": "running", "folder": f"nodes/{at}", **fields}
        for at, name in enumerate(nodes)]}
    files = {"manifest.json": json.dumps(manifest).encode()}
    files |= {f"nodes/{at}/records": records for at, records in enumerate(nodes.values())}
    path = os.path.join(group.folder, "made.tar.gz")
    with tarfile.open(path, "w:gz", format=tarfile.USTAR_FORMAT) as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(f"tarn-bundle/{name}")
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return path


def event(second: float, name: str, sev: str = "WARN", **fields: Any) -> Record:
    """A line of the log."""
    return second, EVENT, {"sev": sev, "event": name, "msg": "m", **fields}


def condition(fault: str, summary: str = "s", **fields: Any) -> debug.Json:
    """As a node records it."""
    return {"fault": fault, "node": "a", "summary": summary, "since-ms": START_S * 1000, **fields}


def report(group: Group, *sources: str) -> dict[str, str]:
    """The sections of the report, by their titles."""
    done = debug.run(group, "debug", "analyze", "--report", *sources)
    expect(done.returncode in (0, 1, 7) and done.stdout.startswith("# Post-mortem"), done.stderr)
    parts = re.split(r"^## (.*)\n", done.stdout, flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2], strict=True))


def rows(section: str) -> list[list[str]]:
    """The cells of a table's body, as Markdown separates them."""
    return [[cell.strip() for cell in re.findall(r"((?:\\.|[^|\\])*)\|", line[1:])]
            for line in section.splitlines() if line.startswith("|")][2:]


def test_the_manual_has_the_same_template(group: Group) -> None:
    with open(os.path.join(ROOT, "docs/operations/post-mortem.md"), encoding="utf-8") as file:
        template = file.read().split("## The template")[1].split("```")[1]
    sections = report(group, bundle_of(group, {"a": run_of([])}))
    expect(re.findall(r"^## (.*)", template, re.MULTILINE) == list(sections), list(sections))
    prompts = re.findall(r"^> .*", "".join(sections.values()), re.MULTILINE)
    expect(re.findall(r"^> .*", template, re.MULTILINE) == prompts, prompts)
    expect("do not point to a cause" in sections["Cause"], "without a finding it claims nothing")
    expect("incomplete" not in sections["Summary"], sections["Blind spots"])


def test_since_leaves_out_an_earlier_crash(group: Group) -> None:
    killed = run_of([event(8700, "early.trouble")])
    path = bundle_of(group, {"a": killed + run_of([event(8900, "late.trouble")], run=2)})
    whole = report(group, path)
    expect("earlier-crash (warning, over)" in whole["Cause"], whole["Cause"])
    expect("0 ongoing, 1 over" in whole["Summary"] and "Finding" not in whole["Actions"], whole)
    late = report(group, "--since", "2027-01-15T10:26:40Z", path)  # second 8800
    expect([row[2] for row in rows(late["Timeline"])] == ["late.trouble"], late["Timeline"])
    expect("earlier-crash" not in late["Cause"] + late["Detection"], late["Cause"])
    expect("ended before 2027-01-15T10:26:40Z" in late["Summary"], late["Summary"])


def test_a_real_incident(group: Group) -> None:
    first, second, third = group.three()
    faults.fail_a_job(first)
    debug.finding(group, "job-fails", "--admin-uri", debug.url(first))
    until(lambda: debug.is_on_disk(group, third, "process.start"), "it has a file")
    third.kill()
    debug.finding(group, "member-down", debug.url(first))
    path, _ = debug.bundle(group, debug.url(first), second.data, third.data)
    sections = report(group, path)
    timeline = rows(sections["Timeline"])
    expect([row[0] for row in timeline] == sorted(row[0] for row in timeline), timeline)
    story = [next(at for at, row in enumerate(timeline) if words in " ".join(row)) for words in (
        "n3 process.start", "condition.raised job-fails", "n1 condition.raised member-down")]
    expect(story == sorted(story), timeline)
    expect(["n3", "process.end", "its records end here, without a stop"]
           in [row[1:] for row in timeline], timeline)
    for words in ("crash (critical, ongoing)", "What: n3 was killed", "Evidence: no input",
                  "may be a symptom of finding", "(docs/operations/runbooks.md#crash)"):
        expect(words in sections["Cause"], f"{words}: {sections['Cause']}")
    expect(re.search(r"`tarn job retry \d+`", sections["Actions"]), sections["Actions"])
    nodes = rows(sections["Nodes"])
    expect([row[:2] for row in nodes] == [["n1", "running"], ["n2", "running"], ["n3", "stopped"]]
           and nodes[0][2] in debug.run(group, "version").stdout.split(), nodes)
    as_json = debug.answer(group, (1,), "analyze", path, "--report")
    expect([[each["time"], each["node"], each["event"]] for each in as_json["timeline"]]
           == [row[:3] for row in timeline], as_json)

    sections = report(group, debug.url(first), debug.url(third))
    expect("gave no records" in sections["Blind spots"] and "incomplete" in sections["Summary"]
           and "The member n2 is not among" in sections["Blind spots"], sections)


def test_nodes_are_merged_and_repeats_folded(group: Group) -> None:
    path = bundle_of(group, {
        "a": run_of([*(event(10 + i, "publish.failed", why=f"no file {i}") for i in range(50)),
                     event(61, "publish.failed", why="no rights"), event(62, "wal.rotate", "INFO"),
                     event(900, "publish.failed", why="no file 1")]),
        "b": run_of([(20.5, CONDITIONS, [condition("slow-disk", early=True)]),
                     (21.5, CONDITIONS, [condition("slow-disk")]), (22, CONDITIONS, []),
                     *(event(70 + i, "peer.lost", "INFO", peer="a") for i in range(5)),
                     (80, END, {"how": "stopped"})])}, state="stopped")
    seen = [(row[0][14:], *row[1:]) for row in rows(report(group, path)["Timeline"])]
    expect(seen == [
        ("00:00.000Z", "a", "process.start", "tarn 9.9.9 started"),
        ("00:00.000Z", "b", "process.start", "tarn 9.9.9 started"),
        ("00:10.000Z", "a", "publish.failed",
         "m; why=no file 0 (50 times, until 2027-01-15T08:00:59Z)"),
        ("00:21.500Z", "b", "condition.raised", "slow-disk: s"),
        ("00:22.000Z", "b", "condition.cleared", "slow-disk: s"),
        ("01:01.000Z", "a", "publish.failed", "m; why=no rights"),
        ("01:10.000Z", "b", "peer.lost", "m; peer=a"),
        ("01:11.000Z", "b", "peer.lost", "m; peer=a"),
        ("01:12.000Z", "b", "peer.lost", "m; peer=a (3 times, until 2027-01-15T08:01:14Z)"),
        ("01:20.000Z", "b", "process.end", "it was stopped"),
        ("15:00.000Z", "a", "publish.failed", "m; why=no file 1"),
        ("15:00.000Z", "a", "process.end", "its records end here, without a stop")], seen)


def test_a_long_timeline_keeps_its_milestones(group: Group) -> None:
    flood = [event(2 + i, "webhook.failed", webhook=f"w{i}", why="é" * 250) for i in range(600)]
    sections = report(group, bundle_of(group, {
        "a": run_of([(1, CONDITIONS, [condition("full-disk")]), *flood])}))
    timeline = rows(sections["Timeline"])
    expect(len(timeline) == 100 and timeline[1][3] == "full-disk: s", timeline[:3])
    expect("w599" in timeline[-1][3] and timeline[-1][3].endswith("é..."), timeline[-1])
    expect("leaves out: 502." in sections["Blind spots"], sections["Blind spots"])


def test_it_says_what_is_missing(group: Group) -> None:
    full: list[Record] = [(5, SAMPLE, "up 1\n"), (5, CONDITIONS, [condition("full-disk")])]
    path = bundle_of(group, {
        "wrapped": run_of(full, lost=(0, 1, 2)),
        "holed": run_of([event(1, "x"), event(2, "y", n_suppressed=7)], lost=(3,)),
        "ahead": run_of([(1, CONDITIONS, [condition("clock-ahead")])]),
        "jumped": run_of([event(100, "x"), event(50, "y")]),
        "whole": run_of([(1, STATUS, {"members": [{"name": "whole"}, {"name": "other"}]})])})
    spots = debug.answer(group, (1,), "analyze", path)["blind-spots"]
    wanted = ["wrapped before 2027-01-15T08:00:05.000Z are missing: its recorder has overwritten",
              "holed have gaps", "holed skipped at least 7", "clock of ahead", "clock of jumped",
              "member other"]
    expect(len(spots) == len(wanted)
           and all(words in spot for words, spot in zip(wanted, spots, strict=True)), spots)
    sections = report(group, path)
    expect(all(f"- {spot}\n" in sections["Blind spots"] for spot in spots), sections)
    expect("| wrapped | condition.present |" in sections["Timeline"], "its start is unknown")
    cut = report(group, bundle_of(group, {"a": run_of(full, lost=(0,))}, cut=True))
    expect("size limit" in cut["Blind spots"], cut)


def test_the_text_of_users_stays_text(group: Group) -> None:
    text = "a|b\\|`c` <b>&amp; [d](e) *f* _g_ h_i ~j~ $k$\r\n## Title\x1b[0m"
    shown = (r"a\|b\\\|\`c\` \<b\>\&amp; \[d\](e) \*f\* \_g\_ h_i \~j\~ \$k\$  ## Title?\[0m")
    found = condition("job-fails", text, subject=text, evidence=[f"task {text}"])
    records = run_of([(1, ABOUT, {"version": text, "host": text}), event(1, "e", why=text),
                      (2, CONDITIONS, [found])])
    sections = report(group, bundle_of(group, {text: records}, problem=text))
    expect(len(sections) == 11, list(sections))
    expect(rows(sections["Nodes"])[0][:4] == [shown, "running", shown, shown], sections["Nodes"])
    expect([row[1:] for row in rows(sections["Timeline"])[1:]]
           == [[shown, "e", f"m; why={shown}"], [shown, "condition.raised", f"job-fails: {shown}"]],
           sections["Timeline"])
    expect(f"- What: {shown}\n" in sections["Cause"], sections["Cause"])
    rest = "".join(sections.values()).replace(shown, "")
    expect("Title" not in rest and "<b" not in rest, rest)
