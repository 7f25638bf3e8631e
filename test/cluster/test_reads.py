# SPDX-License-Identifier: Apache-2.0
"""How fresh a read is, and what a paused leader means for it."""

import http.client
import threading
import time

from harness import expect, full_answer, key, make_namespace, namespaces
from waiting import until

LIST = "/v1/lake/namespaces"


def read(node, level=None, session=None):
    headers = {}
    if level:
        headers["Tarn-Consistency"] = level
    if session:
        headers["Tarn-Session"] = session
    return full_answer(node.api, "GET", LIST, None, headers)


def token_of_write(node, name):
    """Creates a namespace; the session's token that came with the answer."""
    identity = key()

    def written():
        code, headers, _ = full_answer(node.api, "POST", LIST, {"namespace": [name]}, identity)
        return headers["tarn-session"] if code == 200 else None
    return until(written, f"{name} is written at {node.name}")


def test_levels_and_headers(group):
    nodes = group.three()
    make_namespace(nodes[0])
    for each in nodes:
        for level in (None, "linearizable"):
            code, headers, answer = read(each, level)
            expect(code == 200 and answer["namespaces"] == [["demo"]], f"{each.name} {answer}")
            expect(int(headers["tarn-session"]) > 0, headers)
            expect("tarn-age-ms" not in headers, headers)
        code, headers, _ = read(each, "stale")
        expect(code == 200 and int(headers["tarn-age-ms"]) < 60000, headers)
    # A write's token, taken elsewhere at once, shows the write.
    for i in range(20):
        token = token_of_write(nodes[i % 3], f"s{i}")
        code, headers, answer = read(nodes[(i + 1) % 3], "session", token)
        expect(code == 200 and [f"s{i}"] in answer["namespaces"], f"{i}: {code} {answer}")
    code, _, answer = read(nodes[1], "session")
    expect(code == 400 and "Tarn-Session" in str(answer), f"{code} {answer}")
    code, _, answer = read(nodes[1], "whatever")
    expect(code == 400 and "linearizable, session or stale" in str(answer), f"{code} {answer}")
    code, _, answer = read(nodes[1], "session", "999999999")
    expect(code == 503, f"a token of the future: {code} {answer}")


def test_a_paused_leader(group):
    nodes = group.three()
    make_namespace(nodes[0])
    old = group.leader()
    rest = [each for each in nodes if each is not old]
    old.pause()
    for each in rest:
        code, headers, _ = read(each, "stale")
        expect(code == 200 and "tarn-age-ms" in headers, f"stale at {each.name}: {code}")
    # Linearizable ones wait for another leader.
    for each in rest:
        code, _, answer = read(each)
        expect(code == 200 and answer["namespaces"] == [["demo"]], f"{each.name}: {code} {answer}")
    new = group.leader(rest)
    expect(new is not old, "another leads")
    make_namespace(rest[0], "second")
    old.resume()
    # What it believed when it was paused must not answer for the present.
    for _ in range(20):
        expect(namespaces(old) == ["demo", "second"], "an old leader's read")
    group.whole()


def test_nothing_is_missing_while_a_cluster_forms(group):
    """Who asks before it stands is told to come again, never that there is no such warehouse."""
    nodes = group.listed(3)
    seen = {}
    wrong = []
    stop = threading.Event()

    def ask(node, method, level):
        body = {"namespace": [f"early-{node.name}"]} if method == "POST" else None
        while not stop.is_set():
            headers = {**({"Tarn-Consistency": level} if level else {}),
                       **(key() if method == "POST" else {})}
            begin = time.monotonic()
            try:
                code, found, answer = full_answer(node.api, method, LIST, body, headers)
            except TimeoutError:
                wrong.append((node.name, method, level, "no answer", time.monotonic() - begin))
                continue
            except (OSError, http.client.HTTPException):
                continue
            seen[code] = seen.get(code, 0) + 1
            is_true = code in (200, 409) or (code == 503 and "retry-after" in found) or (
                code == 500 and answer["error"]["type"] == "CommitStateUnknownException")
            if not is_true:
                wrong.append((node.name, method, level, code, answer))
    threads = [threading.Thread(target=ask, args=(node, *what)) for node in nodes
               for what in (("POST", None), ("GET", None), ("GET", "stale"))]
    for each in threads:
        each.start()
    try:
        for each in nodes:
            each.start()
        group.whole()
        time.sleep(0.3)
    finally:
        stop.set()
        for each in threads:
            each.join()
    expect(not wrong, wrong[:5])
    expect(seen.get(200, 0) > 0 and seen.get(503, 0) > 0, seen)
    code, _, answer = full_answer(nodes[1].api, "GET", "/v1/nowhere/namespaces")
    expect(code == 404, f"a warehouse that nobody configured: {code} {answer}")


def test_a_cut_off_leader_says_how_old_it_is(group):
    """Before it steps down it has not heard anybody for a while, and says so."""
    nodes = group.three(["--election-timeout", "5s"])
    make_namespace(nodes[0])
    alone = group.leader()
    until(lambda: int(read(alone, "stale")[1]["tarn-age-ms"]) < 1000, "it has just heard them")
    for each in nodes:
        if each is not alone:
            each.pause()
    begin = time.monotonic()
    time.sleep(2)
    passed = (time.monotonic() - begin) * 1000
    code, headers, _ = read(alone, "stale")
    expect(code == 200 and int(headers["tarn-age-ms"]) >= passed - 1000, f"{passed} {headers}")
    for each in nodes:
        each.resume()
    group.whole()


def test_without_a_majority(group):
    nodes = group.three()
    make_namespace(nodes[0])
    alone = group.leader()
    for each in nodes:
        if each is not alone:
            each.kill()
    code, headers, answer = read(alone, "stale")
    expect(code == 200 and answer["namespaces"] == [["demo"]], f"stale: {code} {answer}")
    first = int(headers["tarn-age-ms"])
    time.sleep(1.5)
    code, headers, _ = read(alone, "stale")
    expect(int(headers["tarn-age-ms"]) > first + 500, f"its age grows: {first} {headers}")
    try:
        code, _, answer = read(alone)
        expect(code == 503, f"a linearizable read without a majority: {code} {answer}")
    except (TimeoutError, http.client.HTTPException):
        pass
    until(lambda: not alone.is_ready(), "it is not ready")
