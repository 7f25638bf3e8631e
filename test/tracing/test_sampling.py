# SPDX-License-Identifier: Apache-2.0
"""Which requests are exported, and the exemplars that lead to them."""

import http.client
import re
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
from collector import SERVER, Collector
from harness import expect
from traced import (
    CHANGE,
    ONLY_ASKED,
    TABLE,
    ask,
    items,
    make_table,
    metrics,
    new_trace,
    prefix,
    single,
    three,
)
from waiting import until

STALE = {**CHANGE, "requirements": [{"type": "assert-current-schema-id", "current-schema-id": 7}]}
NO_TAIL = {"TARN_TAIL_SAMPLING": "false"}
ONLY_TAIL = {"TRACES_SAMPLER_ARG": "0"}


def exported(node: Any, collector: Collector) -> set[str]:
    """Stops the node, which sends all that it has."""
    expect(node.stop() == 0, node.said())
    return {each.trace for each in collector.spans}


def test_each_sampler(group: Any) -> None:
    # Whether it exports with a sampled parent, with one that is not, and without a parent.
    for sampler, wanted in {"always_on": [True, True, True], "always_off": [False, False, False],
                            "parentbased_always_on": [True, False, True],
                            "parentbased_always_off": [True, False, False],
                            "traceidratio": [True, True, True]}.items():
        with Collector() as collector:
            node = single(group, collector, {**NO_TAIL, "TRACES_SAMPLER": sampler})
            traces = [ask(node, sampled=each) for each in (True, False, None)]
            seen = exported(node, collector)
            expect([each in seen for each in traces] == wanted, sampler)


def test_the_ratio(group: Any) -> None:
    """Each range is missed by chance less than once in a million runs."""
    quarter = {"TRACES_SAMPLER": "parentbased_traceidratio", "TRACES_SAMPLER_ARG": "0.25"}
    for variables, count, least, most in (({}, 1500, 1, 40), (quarter, 400, 55, 150)):
        with Collector() as collector:
            node = single(group, collector, {**NO_TAIL, **variables})
            connection, traces = http.client.HTTPConnection("127.0.0.1", node.api), set()
            for _ in range(count):
                connection.request("GET", "/v1/config")
                with connection.getresponse() as answer:
                    answer.read()
                    traces.add(answer.headers["x-tarn-trace-id"])
            connection.close()
            seen = exported(node, collector)
            expect(seen <= traces and least <= len(seen) <= most, f"{len(seen)} of {count}")


def test_a_conflict_is_kept_on_both_nodes(group: Any) -> None:
    with Collector() as collector:
        leader, follower, _ = three(group, collector, ONLY_TAIL)
        make_table(leader)
        ordinary = [ask(follower, "POST", TABLE, CHANGE, sampled=None) for _ in range(30)]
        ordinary.append(ask(follower, "GET", TABLE + "-none", code=404, sampled=None))
        trace = ask(follower, "POST", TABLE, STALE, 409, sampled=None)
        (first,) = collector.find("the root", lambda each: each.trace == trace and not each.parent)
        second = collector.child(collector.child(first, "tarn.forward"), "POST")
        expect([each.attributes["tarn.kept"] for each in (first, second)] == ["conflict"] * 2,
               first)
        expect(not first.failed and first.attributes["http.response.status_code"] == 409, first)
        evaluation = collector.child(second, "tarn.evaluate")
        expect(evaluation.failed and evaluation.attributes["error.type"] == "COMMIT_FAILED",
               evaluation)
        # A busy machine may make some of the others slow.
        others = [each for each in collector.spans
                  if each.trace in ordinary and each.kind == SERVER]
        expect(all(each.attributes["tarn.kept"] == "slow" and each.ended - each.began >= 10e6
                   for each in others) and len({each.trace for each in others}) < 25, others)


def test_a_slow_request_is_kept(group: Any) -> None:
    with Collector() as collector:
        leader, *followers = three(group, collector, {**ONLY_TAIL, "TARN_SLOW_MS": "200"})
        make_table(leader)
        waited = ask(leader, "POST", "/v1/lake/events", {"wait-ms": 300, "operation-types":
                                                         ["drop-view"]}, sampled=None)
        for each in followers:
            each.pause()
        before = leader.status()["last-index"]
        with ThreadPoolExecutor(1) as pool:
            asking = pool.submit(ask, leader, "POST", TABLE, CHANGE, sampled=None)
            until(lambda: leader.status()["last-index"] > before, "the leader has the commit")
            time.sleep(0.3)
            expect(not asking.done(), "the commit was answered without a majority")
            followers[0].resume()
        slow = collector.root(asking.result())
        expect(slow.attributes["tarn.kept"] == "slow" and not collector.of(waited), slow)
        commit = collector.child(slow, "tarn.commit")
        expect(collector.child(commit, "tarn.log.append").process == leader.name, commit)


def test_an_error_is_kept(group: Any) -> None:
    with Collector() as collector:
        lonely = group.listed(3)[0]
        lonely.command = prefix(collector, ONLY_TAIL) + lonely.command
        lonely.start()
        failed = collector.root(ask(lonely, code=503, sampled=False))
        expect(failed.failed and failed.attributes["tarn.kept"] == "error"
               and failed.attributes["error.type"] == "503", failed)


def test_a_flood_of_conflicts_is_cut(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, ONLY_TAIL)
        make_table(node)
        began, count = time.monotonic(), 0

        def is_cut() -> bool:
            nonlocal count
            for _ in range(50):
                ask(node, "POST", TABLE, STALE, 409, sampled=None)
            count += 50
            return items(node, "suppressed") > 0
        until(is_cut, "conflicts are suppressed")
        seconds = time.monotonic() - began
        exported(node, collector)
        kept = sum(each.attributes.get("tarn.kept") == "conflict" for each in collector.spans)
        expect(20 <= kept <= 20 * (seconds + 2) and kept < count, f"{kept} of {count}")


def test_exemplars_lead_to_spans(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, ONLY_ASKED, publish="sync")
        make_table(node)
        open_metrics = "application/openmetrics-text;version=1.0.0"
        expect(" # {" not in metrics(node, open_metrics), "an exemplar without a trace")
        trace = ask(node, "POST", TABLE, CHANGE)
        collector.root(trace)
        wanted = {"http_server_request": "POST", "tarn_catalog_operation": "POST",
                  "tarn_raft_commit": "tarn.commit", "tarn_raft_apply": "tarn.apply",
                  "tarn_objstore_request": "tarn.store.put"}
        for name, span_name in wanted.items():
            line = (f'^{name}_duration_seconds_bucket{{.*le="(.*)"}} ([0-9]+) # '
                    f'{{trace_id="{trace}",span_id="([0-9a-f]{{16}})"}} ([0-9.]+) ([0-9.]+)$')
            ((bound, count, span_id, value, at),) = until(
                lambda line=line: re.findall(line, metrics(node, open_metrics), re.MULTILINE), name)
            (span,) = [each for each in collector.of(trace) if each.id == span_id]
            expect(span.name.startswith(span_name) and int(count) > 0, span)
            expect(float(value) <= float(bound) and abs(float(at) - span.ended / 1e9) < 60, line)
            expect(float(value) <= (span.ended - span.began) / 1e9 + 1e-6, f"{value} {span}")
        expect(" # {" not in metrics(node), "the older format has no exemplars")


def test_what_a_client_sends_stays_harmless(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, {"TRACES_SAMPLER": "always_on"})
        trace, headers = new_trace()
        harness.full_answer(node.api, "GET", "/v1/lake/namespaces?pageToken=sesame", None, {
            **headers, "user-agent": "\xff\xfe" + "a" * 5000, "tracestate": "vendor=1",
            "cookie": "sesame", "x-api-key": "sesame"})
        span = collector.root(trace)
        expect(span.attributes["user_agent.original"] == "??" + "a" * 254, span)
        expect(span.state == "vendor=1" and span.has_remote_parent, span)
        unknown = collector.root(ask(node, "GET", "/sesame", code=404))
        expect(unknown.name == "GET" and "url.path" not in unknown.attributes, unknown)
        _, answered, _ = harness.full_answer(node.api, "GET", "/v1/config", None,
                                             {"traceparent": f"00-{'0' * 32}-{'1' * 16}-01"})
        expect(collector.root(answered["x-tarn-trace-id"]).parent == "", "a wrong parent counts")
        expect(not any(b"sesame" in each.body for each in collector.requests), "a secret is out")
