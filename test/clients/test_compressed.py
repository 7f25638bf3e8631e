# SPDX-License-Identifier: Apache-2.0
"""Compressed answers: the same bytes in every form, over HTTP/1.1 and HTTP/2."""

import gzip
import json
import os
import subprocess
import tempfile

import files
from harness import SCHEMA, single_node, snapshot
from test_protocol_tables import APPEND, append, commit, tables

SNAPSHOTS = 400


def history(target, count=SNAPSHOTS):
    """A table with a history of some runs (src/state/catalog/table/table_stream.c) and a rest."""
    name = target.namespace()
    target.table(name)
    for first in range(1, count + 1, 10):  # each commit writes the whole history to the store
        updates = [update for number in range(first, first + 10) for update in (
            {"action": "add-snapshot", "snapshot": snapshot(number, number, number - 1 or None)},
            {**APPEND, "snapshot-id": number})]
        assert commit(target, name, "t", updates).status == 200
    return name


def form(answer):
    """The body without its coding."""
    coding = answer.headers.get("Content-Encoding")
    assert coding in (None, "gzip"), coding
    return gzip.decompress(answer.body) if coding else answer.body


def test_loads_in_every_form(target):
    name = history(target)
    plain = target.v1("GET", tables(name, "t"))
    assert plain.headers.get("Content-Encoding") is None
    assert "accept-encoding" in plain.headers["Vary"].lower()
    for _ in range(3):  # made, and taken from memory
        packed = target.v1("GET", tables(name, "t"), headers={"Accept-Encoding": "gzip"})
        assert packed.headers["Content-Encoding"] == "gzip", packed.headers
        assert len(packed.body) < len(plain.body) / 4, (len(packed.body), len(plain.body))
        assert gzip.decompress(packed.body) == plain.body
        assert "accept-encoding" in packed.headers["Vary"].lower()
        assert packed.etag != plain.etag, "two forms share a strong tag"
    refused = target.v1("GET", tables(name, "t"), headers={"Accept-Encoding": "gzip;q=0"})
    assert refused.body == plain.body and refused.etag == plain.etag


def test_any_form_is_known_again(target):
    name = history(target, 40)
    gzips = {"Accept-Encoding": "gzip"}
    tags = [target.v1("GET", tables(name, "t"), headers=headers).etag for headers in ({}, gzips)]
    for tag in tags:
        for headers in ({}, gzips):
            same = target.v1("GET", tables(name, "t"), headers={"If-None-Match": tag, **headers})
            assert (same.status, same.body, same.etag) == (304, b"", tag), (same, same.headers)
    append(target, name, "t", 41, 41, 40)
    for tag in tags:
        assert target.v1("GET", tables(name, "t"), headers={"If-None-Match": tag}).status == 200


def test_a_commit_answers_with_its_own_state(target):
    name = history(target, 300)
    for number in range(301, 330):
        updates = [{"action": "add-snapshot", "snapshot": snapshot(number, number, number - 1)},
                   {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                    "snapshot-id": number}]
        if number % 7 == 0:
            updates.append({"action": "remove-snapshots", "snapshot-ids": [number - 200]})
        coding = ("gzip", "identity")[number % 2]
        answer = commit(target, name, "t", updates, headers={"Accept-Encoding": coding})
        assert answer.status == 200, answer
        file = files.path(json.loads(form(answer))["metadata-location"])
        assert files.exists(file), "the answer was there before the metadata file"
        loaded = target.v1("GET", tables(name, "t"))
        metadata = json.loads(form(answer))["metadata"]
        assert metadata["current-snapshot-id"] == number
        assert metadata == loaded.json["metadata"]
        assert answer.etag.replace("-gzip", "") == loaded.etag


def test_small_answers_stay_plain(target):
    name = target.namespace()
    target.table(name)
    for path in (tables(name, "t"), tables(name), "/namespaces"):
        answer = target.v1("GET", path, headers={"Accept-Encoding": "gzip"})
        assert len(answer.body) > 4096 or "Content-Encoding" not in answer.headers, path


def test_long_lists(target):
    name = target.namespace()
    for number in range(150):
        target.v1("POST", tables(name), {"name": f"{number:03}_{'x' * 40}", "schema": SCHEMA})
    plain = target.v1("GET", tables(name))
    packed = target.v1("GET", tables(name), headers={"Accept-Encoding": "gzip"})
    assert packed.headers["Content-Encoding"] == "gzip", packed.headers
    assert gzip.decompress(packed.body) == plain.body


@single_node
def test_http2(target):
    name = history(target, 200)
    plain = target.v1("GET", tables(name, "t"))
    uri = f"{target.uri}/v1{target.prefix}{tables(name, 't')}"
    with tempfile.TemporaryDirectory() as folder:
        for coding in ("identity", "gzip", "zstd"):
            path = os.path.join(folder, coding)
            subprocess.run(["curl", "-sf", "--http2-prior-knowledge", "-H",
                            f"Accept-Encoding: {coding}", "-o", path, uri], check=True)
            with open(path, "rb") as file:
                body = file.read()
            if coding == "gzip":
                body = gzip.decompress(body)
            if coding == "zstd":
                assert body[:4] == b"\x28\xb5\x2f\xfd"
                continue
            assert body == plain.body, coding
