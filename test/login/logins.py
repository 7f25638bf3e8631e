# SPDX-License-Identifier: Apache-2.0
"""How a user gets a token, and where the commands send it."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import duckdb
import requests
from provider import Provider
from world import TIMEOUT_S, World

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "demo"))
import engines  # noqa: E402
from waiting import until  # noqa: E402


def change_profile(world: World, **members: Any) -> None:
    """Changes the current profile in its file."""
    stored = json.loads(world.profiles.read_text())
    stored["profiles"][stored["current"]].update(
        {key.replace("_", "-"): value for key, value in members.items()})
    world.profiles.write_text(json.dumps(stored))


def serve_with_provider(world: World) -> Provider:
    provider = Provider(world.at_end)
    world.serve_shop(f"--oidc corp={provider.url},audience=tarn,client-id=cli")
    return provider


def device_flow_slows_down(world: World) -> None:
    provider = serve_with_provider(world)
    provider.polls = ["slow_down"]
    world.tarn("login", "logged in as user:corp~ann")
    assert f"{provider.url}/confirm" in world.errors and "ABCD-EFGH" in world.errors
    assert provider.poll_times[1] - provider.poll_times[0] >= 6


def device_flow_reports_a_lost_answer(world: World) -> None:
    provider = serve_with_provider(world)
    provider.polls = ["server_error", "invalid_grant"]
    world.tarn("login", "answered HTTP 500", 6)
    provider.polls = ["server_error", "authorization_pending", "invalid_grant"]
    world.tarn("login", "refused the login: invalid_grant", 5)


def device_flow_and_refresh(world: World) -> None:
    provider = serve_with_provider(world)
    world.tarn("login --issuer crop", "one of: corp", 2)
    provider.polls = ["access_denied"]
    world.tarn("login", "access_denied", 5)
    world.tarn("whoami", "user:admin")
    provider.polls = ["authorization_pending"]
    world.tarn("login --issuer corp")
    world.tarn("whoami", "group:corp~/analysts")
    assert provider.issued == 1
    change_profile(world, expires_ms=1)
    commands = [world.start("whoami", f"whoami{i}") for i in range(4)]
    assert [command.wait(TIMEOUT_S) for command in commands] == [0] * 4
    assert provider.issued == 2, "commands at the same time refresh once"
    change_profile(world, token="refused.before.its-time")
    world.tarn("whoami", "user:corp~ann")
    change_profile(world, expires_ms=1, refresh_token="ended")
    world.tarn("whoami", "run `tarn login`", 5)
    world.tarn("logout")
    assert "refresh" not in world.profiles.read_text()


def first_steps(world: World) -> None:
    world.serve()
    world.tarn("auth status", "there is no administrator")
    world.tarn("whoami", "access control is off")
    world.tarn("auth init", "--data", 2)
    world.tarn("auth init --data nowhere", "could not open nowhere", 1)
    world.tarn("auth init --data data --dry-run", "would have")
    token = world.tarn("auth init --data data", "access control is on").strip()
    assert token.startswith("tarn_") and world.profiles.stat().st_mode & 0o777 == 0o600
    assert world.json("auth status") == {"enabled": True, "initialized": True}
    world.tarn("ns create shop")
    world.tarn("whoami", "user:admin", TARN_URI="")
    world.tarn(f"cluster status --admin-uri {world.admin_uri}", "leader")
    world.tarn(f"backup --admin-uri {world.admin_uri} --out copy")
    world.tarn("export --to-list list")
    world.tarn("import --from-list list")
    assert token not in world.tarn("profile ls") + world.tarn("profile ls -o json")
    world.tarn("logout")
    world.tarn("ns ls", "tarn login", 5)
    world.tarn("export --to-list list", "tarn login", 5)
    world.tarn(f"cluster status --admin-uri {world.admin_uri}", "tarn login", 5)
    world.write("token", token + "\n")
    world.tarn("ns ls --token @token", "shop")
    world.tarn("ns ls", "shop", TARN_TOKEN=token, XDG_CONFIG_HOME="")
    world.tarn("login --token @token", "HOME", 1, XDG_CONFIG_HOME="")
    world.tarn("login", "--token", 2)
    world.tarn("login --token tarn_wrong", "check the token", 5)
    world.tarn("login --token @token", "logged in as user:admin")
    world.tarn("ns ls --token ''", "the token is empty", 2)
    world.tarn("auth off --dry-run")
    world.tarn("auth status", "is on")
    world.tarn("auth off")
    world.tarn("ns ls", "shop", XDG_CONFIG_HOME="")


def later_and_recovery(world: World) -> None:
    world.serve()
    first = world.json("auth init --token @data/bootstrap.token --later --name root")
    assert first["user"] == "user:root" and "`tarn auth on`" in world.errors
    world.tarn(f"login --token {world.token_of('etl')} --profile etl", "user:etl")
    world.tarn("auth on", "tarn explain", 5)
    world.tarn("auth on --profile default")
    world.profiles.unlink()
    (world.folder / "other").mkdir()
    world.tarn("auth init --data other", "give the data folder of the node", 5)
    assert not list((world.folder / "other").iterdir())
    world.tarn("auth init --data data --later", "access control is on")
    assert not (world.folder / "data" / "bootstrap.token").exists()
    world.tarn("can-i own on server", "yes")


def a_waiting_node_says_what_it_waits_for(world: World) -> None:
    world.serve("--auth --node-name n4 --peer-listen 127.0.0.1:0")
    for flags in ("", f"--token tarn_{'0' * 64}"):
        world.tarn(f"cluster status --admin-uri {world.admin_uri} {flags}",
                   "tarn cluster add n4", 6)
    answer = requests.get(f"{world.uri}/v1/config", timeout=TIMEOUT_S)
    assert answer.status_code == 503 and "n4" not in answer.text, answer.text


def tokens(world: World) -> None:
    world.serve_shop()
    world.tarn("token create etl --lifetime soon", "12h", 2)
    world.tarn("token create etl --dry-run", "would have")
    made = world.json("token create etl --lifetime 1h --description nightly")
    assert [t["description"] for t in world.json("token ls") if t["user"] == "user:etl"] == [
        "nightly"]
    assert made["token"] not in world.tarn("token ls", made["id"])
    world.tarn(f"token revoke {made['token']}", "16 hexadecimal digits", 2)
    world.tarn(f"token revoke {'0' * 16} --dry-run", "no token", 3)
    world.tarn(f"token revoke {made['id']} --dry-run")
    world.tarn(f"whoami --token {made['token']}", "user:etl")
    world.tarn(f"token revoke {made['id']}")
    world.tarn(f"whoami --token {made['token']}", "revoked", 5)


def profiles_of_two_servers(world: World) -> None:
    world.serve(data="one")
    world.tarn(f"auth init --data one --name ann --admin-uri {world.admin_uri}")
    one = world.uri
    world.serve(data="two")
    token = world.tarn("auth init --data two --name bob --profile two").strip()
    world.tarn(f"whoami --uri {one}/", "user:ann")
    world.tarn("whoami", "user:bob", TARN_URI="")
    world.tarn("whoami --profile default", "user:ann", TARN_TOKEN=token)
    world.tarn("cluster status --profile default", "leader")
    world.tarn("whoami --profile tow", "did you mean 'two'?", 3)
    world.tarn("profile use default")
    world.tarn("whoami", "user:ann", TARN_URI="")
    world.tarn("whoami", "user:bob", TARN_URI="", TARN_PROFILE="two")
    world.tarn(f"login --token {token} --warehouse nosuch")
    world.tarn("ns ls", "nosuch", 3)
    world.tarn("profile rm two --dry-run")
    assert [p["current"] for p in world.json("profile ls")] == ["no", "yes"]
    world.tarn("profile rm two")
    assert [(p["name"], p["current"]) for p in world.json("profile ls")] == [("default", "no")]
    world.profiles.write_text("{")
    world.tarn("whoami", "repair the file", 1)


def profile_keeps_the_authority(world: World) -> None:
    world.tarn("cert ca --out ca")
    world.tarn("cert node --ca ca --name n --host 127.0.0.1 --out ca")
    world.serve("--auth --tls.cert ca/n.crt --tls.key ca/n.key")
    world.tarn("auth init --data data --ca-cert ca/ca.crt")
    assert str(world.folder / "ca") in world.profiles.read_text()
    world.tarn("whoami", "https://", TARN_URI="")
    world.tarn(f"cluster status --admin-uri {world.admin_uri}", "leader")
    world.tarn("auth off", "--auth", 4)


def token_stays_with_its_server(world: World) -> None:
    other = Provider(world.at_end)

    def sent(line: str) -> str | None:
        world.tarn(line, code=3)
        return other.bearers.pop()

    world.serve_shop()
    bearer = f"Bearer {world.token}"
    assert sent(f"ns ls --uri {other.url}") is None
    assert sent(f"ns ls --uri {other.url} --profile default") is None
    assert sent(f"cluster status --admin-uri {other.url}") == bearer
    assert sent(f"cluster status --admin-uri http://localhost:{other.port}") is None
    change_profile(world, admin_uri=world.admin_uri)
    assert sent(f"cluster status --admin-uri {other.url}") is None
    assert sent(f"import --from-rest {other.url}") is None
    # This spelling reaches the same port, and tarn takes it for another machine.
    far = f"http://127.1:{other.port}"
    change_profile(world, uri=far)
    assert sent(f"ns ls --uri {far}") is None
    assert sent(f"ns ls --uri {far} --token given") == "Bearer given"
    world.tarn(f"login --uri {far} --token given", "plain http", 2)
    world.tarn(f"auth init --uri {far} --data data", "plain http", 2)


def worker_follows_its_token_file(world: World) -> None:
    world.serve_shop()
    world.tarn("worker --token tarn_wrong --scratch scratch", "`maintain`", 5)
    world.tarn("grant maintain on server to worker")
    first = world.json("token create worker")
    world.write("token", first["token"])
    worker = world.start("worker --name busy --token @token --scratch scratch", "worker")
    until(lambda: "busy" in world.tarn("job workers"))
    world.write("token", world.token_of("worker"))
    world.tarn(f"token revoke {first['id']}")
    world.tarn("table verify shop.orders")
    assert worker.poll() is None


def program_gets_the_token_of_its_worker(world: World) -> None:
    world.serve_shop()
    world.tarn("grant work on server to runner")
    world.write("program", f"#!/bin/sh\n{world.binary} whoami >who.new && mv who.new who\n")
    (world.folder / "program").chmod(0o755)
    world.start(f"worker --token {world.token_of('runner')} --run mine=./program"
                " --scratch scratch", "worker")
    world.post("/management/v1/tasks", {"kind": "mine", "queue": "tables"})
    until((world.folder / "who").exists)
    assert "user:runner" in world.read("who")


def connect_names_the_token(world: World) -> None:
    world.serve_shop()
    for engine in ("spark", "trino", "flink", "duckdb", "pyiceberg"):
        text = world.tarn(f"connect {engine}", "identity provider")
        assert world.token not in text and "@" not in text
    python = world.tarn("connect pyiceberg")
    done = subprocess.run([sys.executable, "-c", python], text=True, capture_output=True,
                          env=os.environ | {"TARN_TOKEN": world.token}, timeout=TIMEOUT_S)
    assert "shop" in done.stdout, done.stderr
    sql = re.sub(r"INSTALL \w+; LOAD (\w+)",
                 lambda found: f"LOAD '{engines._extension_path(found[1])}'",
                 world.tarn("connect duckdb").replace("YOUR-TOKEN", world.token))
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as connection:
        assert "orders" in str(connection.execute(sql).fetchall())
    world.tarn("auth off")
    assert "TOKEN" not in world.tarn("connect duckdb", "AUTHORIZATION_TYPE 'none'")


CASES = [device_flow_slows_down, device_flow_and_refresh, connect_names_the_token, first_steps,
         later_and_recovery, tokens, profiles_of_two_servers, token_stays_with_its_server,
         profile_keeps_the_authority, worker_follows_its_token_file,
         program_gets_the_token_of_its_worker, a_waiting_node_says_what_it_waits_for,
         device_flow_reports_a_lost_answer]
