# SPDX-License-Identifier: Apache-2.0
"""Passwords and tokens inside URLs are in no answer, no log and no file."""

import subprocess

from lab import MANAGE, Json, Lab
from node import contents_below
from waiting import until
from webhook_receiver import SECRET, receiver

LAKE = MANAGE + "/warehouse/lake"
NOWHERE = "127.0.0.1:1"


def pipeline(registry: str, **more: str) -> Json:
    return {"name": "p", "brokers": NOWHERE, "topics": ["t"], "namespace": ["shop"], "table": "t",
            "format": "avro", "registry": registry, **more}


def hook(name: str, url: str) -> Json:
    return {"name": name, "url": url, "secret": SECRET, "allow-private-endpoint": True}


def test_secrets_inside_urls_are_nowhere(lab: Lab) -> None:
    admin = lab.serve("--worker", "off", "--log-level", "debug")
    url = f"http://me:planted%2Fa@{NOWHERE}/r"
    sasl = {"security": "sasl", "sasl-mechanism": "PLAIN", "sasl-user": "u"}
    answers = [admin.gets(201, "POST", LAKE + "/pipelines", pipeline(url)),
               admin.gets(200, "PUT", LAKE + "/pipelines/p", pipeline(url))]
    lossy = admin.gets(400, "PUT", LAKE + "/pipelines/p", pipeline(url, **sasl))
    assert b"other secrets too" in lossy.body, lossy
    for wrong in (f"http://planted@{NOWHERE}", f"http://{NOWHERE}?key=planted",
                  f"http://me:planted/a@{NOWHERE}"):
        answers.append(admin.gets(400, "PUT", LAKE + "/pipelines/p", pipeline(wrong)))
    session = admin.ok("POST", MANAGE + "/workers", {
        "name": "w", "queues": ["streams"], "capacity": {"cpu-milli": 1000}})["session"]
    (task,) = admin.ok("POST", MANAGE + "/workers/w/claim", {"session": session})["tasks"]
    told = admin.ok("POST", LAKE + "/pipelines/p/report", {
        "task": task["id"], "fence": task["fence"], "wants-definition": True})["definition"]
    assert (told["registry"], told["registry-user"], told["secrets"]) == (
        f"http://{NOWHERE}/r", "me", {"registry-password": "planted/a"}), told

    with receiver() as server:
        admin.ok("POST", LAKE + "/webhooks", hook("good", server.url))
        admin.ok("POST", LAKE + "/webhooks", hook("bad", f"http://{NOWHERE}/planted?t=planted"))
        admin.namespace("later")
        until(lambda: server.paths == ["/hook"] and "webhook.failed" in lab.log())
    until(lambda: admin.ok("GET", LAKE + "/webhooks/bad")["error"])
    answers += [admin.gets(200, "GET", path) for path in (
        LAKE + "/pipelines", LAKE + "/webhooks", MANAGE + "/tasks", MANAGE + "/audit?after=0")]
    admin.at(lab.node.admin_port).ok("POST", "/v1/snapshot")
    places = {str(answer): answer.body for answer in answers}
    places |= contents_below(lab.folder)
    for words in (["ns", "ls", "--uri", f"ftp://me:planted@{NOWHERE}"],
                  ["connect", "duckdb", "--uri", f"http://me:planted@127.0.0.1:{admin.port}"],
                  ["serve", "--data", str(lab.folder / "none"), "--oidc",
                   f"a=http://me:planted@{NOWHERE},audience=a"]):
        done = subprocess.run([lab.binary, *words], capture_output=True, timeout=60)
        assert b"[removed]@" in done.stdout + done.stderr, done
        places[words[0]] = done.stdout + done.stderr
    found = [name for name, content in places.items() if b"planted" in content]
    assert not found, found
