# SPDX-License-Identifier: Apache-2.0
"""What a program offers to its users: commands, flags, settings, routes, metrics, log events.

An inventory lists them as a released version had them (inventory.py). collect() looks for the
same in today's program, over the kept folder `clean`; compare() tells what is gone or other than it
was. New things are fine.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from typing import Any

from expected import AMONG, ANY, differences
from folders import Clock, Folder, Node
from inventory import LISTS, Inventory, read
from node import free_ports
from wire import exchange, grpc, token

# Values for settings whose default does not show what they take.
GIVEN = {"data": "/tmp/x", "listen": "127.0.0.1:22100", "admin": "127.0.0.1:22101",
         "warehouse": "other=/tmp/other", "warehouse-root": "/tmp/x", "default-warehouse": "lake",
         "secrets-key-file": "/tmp/x", "allowed-hosts": "a.example", "address-file": "/tmp/x",
         "log-level": "warn", "log-format": "json", "node-name": "n1",
         "peers": "n1=127.0.0.1:22102", "peer-listen": "127.0.0.1:22102",
         "peer-address": "127.0.0.1:22102", "peer-cert": "/tmp/x", "peer-key": "/tmp/x",
         "peer-ca": "/tmp/x", "heartbeat": "60ms", "read-lease": "100ms", "tls.cert": "/tmp/x",
         "tls.key": "/tmp/x", "tls.client-ca": "/tmp/x",
         "oidc": "corp=https://127.0.0.1:22103,audience=tarn", "hive": "127.0.0.1:22104",
         "hive.user": "etl", "hive.warehouse": "lake", "cloud.metadata": "azure",
         "cloud.identity-for": "s3://bucket/lake"}

# Read first, then change, then remove; all on a copy that is thrown away. {D} is an empty folder.
RUNS = """
ns ls | ns ls shop --recursive | ns get shop | table ls shop | table get shop.v2
table schema parts.every | table history shop.v2 --limit 3 | table refs shop.orders
table properties get shop.orders | table advise shop.v2 | view ls views | view get views.totals
warehouse list | warehouse show cold | warehouse purges lake | warehouse validate lake
warehouse validate cold | undrop list | webhook list | webhook show index | job ls | job get nightly
job tasks nightly | job task {done} | job logs {done} | job watch {done} | job workers
policy ls shop | policy get shop.eager | find ord | find *.v? | connect spark | connect trino
connect pyiceberg | connect duckdb | connect flink | version | cluster status | cluster members
cluster critical | cluster health | table expire shop.v2 --dry-run
table orphans shop.v2 --dry-run | export --to-list {D}/list | import --from-list {D}/list --dry-run
ns create made -p a=b --dry-run | ns create made -p a=b | ns set made a=c --remove b
table properties set next.t a=b c=d | table properties remove next.t a | table rename next.t made.t
view rename views.totals made.v | protect table made.t | protect table made.t off
warehouse create made --publish async | warehouse update made --undrop-seconds 60
policy create made.p data-compaction min-input-files=3 | policy attach made.p table made.t
policy detach made.p table made.t | policy rm made.p --yes
job create daily load --schedule @daily
job create made load --schedule "@every 9m" --queue q | job run made | job pause made
job resume made | job cancel {ready} | job retry {ready} | job rm made --yes
job create made load --schedule @daily
webhook create made http://127.0.0.1:22196/ --allow-private | webhook pause made
webhook resume made | webhook delete made --yes | warehouse take-over lake --yes
table expire made.t --keep 1
table drop made.t --yes | view drop made.v --yes | ns drop made --yes | warehouse drop made --yes
backup --out {D}/backup | snapshot save --out {D}/save | cert ca --out {D}/ca
cert node --ca {D}/ca --name n1 --host 127.0.0.1 --out {D}/n1 | cert show {D}/n1/n1.crt
completion bash | completion zsh | completion fish | help | help ns ls
ns | ns ls --nosuch | ns nosuch | nosuch | ns get | ns get nobody | table get shop.nobody
view get shop.nobody | warehouse show nobody | job get nobody | job task 999999
policy get shop.nobody | undrop restore x | ns create shop | ns drop shop --yes
table drop shop.orders --yes | table ls shop --uri http://127.0.0.1:1
import --from-list {D}/mixed
cluster status --admin-uri http://127.0.0.1:1 | table history shop.v2 --limit x
"""
# For folders with access control and pipelines.
GUARDED = """
auth status | whoami | token ls | tenant ls | role ls | access ls
access ls on namespace shop --for etl | access export | access operations
can-i read on table shop.v2 | who-can read on table shop.v2
explain append on table shop.v2 --for etl | explain read on table shop.v1 --for bob
audit tail --limit 2 | audit search --for etl --outcome denied | audit verify
pipeline ls | pipeline get clicks | pipeline lag clicks | pipeline handover clicks | connect etcdctl
inspect metrics | debug bundle --file {D}/bundle.tar.gz | profile ls
cert client --ca {D}/ca --name etl --out {D}/etl
token create made --lifetime 1d | role create made | role add made bob
grant read on namespace parts to role:made | forbid read on table parts.old to role:made
revoke read on table parts.old from role:made --forbid
revoke read on namespace parts from role:made | role remove made bob | role drop made --yes
access managed parts on | access managed parts off | tenant create made | tenant add made polar
tenant release polar | tenant drop made --yes | auth off | auth on
pipeline create made --brokers 127.0.0.1:1 --topic t --table stream.made --key id
pipeline pause made | pipeline resume made | pipeline replay made | pipeline rm made --yes
pipeline rewind people --to-start --yes | pipeline get nobody | token revoke 0000000000000000
whoami --token wrong | grant nosuch on server to bob
"""
# With a worker at hand.
WORKED = """
table compact parts.every --dry-run | table rewrite-manifests parts.every --dry-run
table analyze parts.every --dry-run | table verify parts.every | table verify shop.deletes3
"""
# On the folder of a node that has ended.
STOPPED = """
inspect wal --limit 2 --data {F} | inspect snapshot --data {F} | inspect state --data {F}
inspect state --table parts.every --data {F} | snapshot save --data {F} --out {D}/stopped
backup --data {F} --out {D}/stopped2 | inspect state --data {D}/nothing
"""
# Of these only the members count: what they say is about this version, or about one run.
CHANGING = ("inspect", "backup", "snapshot", "cluster", "connect", "cert", "version",
            "table advise", "table compact", "table rewrite-manifests", "table analyze",
            "table orphans", "warehouse validate", "job ls", "job workers", "debug", "audit verify",
            "audit tail", "token create", "access operations", "pipeline create",
            "pipeline resume", "pipeline replay")
# The smallest message that each method takes; {} where none is needed.
ASKED = {"Range": b"\x0a\x01a", "Put": b"\x0a\x01a", "DeleteRange": b"\x0a\x01a",
         "Compact": b"\x08\x05", "RangeStream": b"\x0a\x01a", "Watch": b"\x0a\x03\x0a\x01a",
         "LeaseGrant": b"\x08\x3c\x10\x09", "LeaseRevoke": b"\x08\x09",
         "Authenticate": b"\x0a\x03app\x12\x0bopen sesame", "Lock": b"\x0a\x01l",
         "Unlock": b"\x0a\x01l", "Campaign": b"\x0a\x01c", "Leader": b"\x0a\x04boss",
         "Observe": b"\x0a\x04boss", "RoleAdd": b"\x0a\x01x", "RoleDelete": b"\x0a\x01x",
         "RoleGet": b"\x0a\x03app", "RoleGrantPermission": b"\x0a\x03app\x12\x03\x12\x01a",
         "RoleRevokePermission": b"\x0a\x03app\x12\x01a", "UserAdd": b"\x0a\x01x\x12\x01p",
         "UserChangePassword": b"\x0a\x01x\x12\x01q", "UserDelete": b"\x0a\x01x",
         "UserGet": b"\x0a\x03app", "UserGrantRole": b"\x0a\x03app\x12\x03app",
         "UserRevokeRole": b"\x0a\x03app\x12\x03app"}


# --- what a program says of itself ---

class Program:
    """Today's `tarn`. No address but those that are given is ever asked."""

    def __init__(self, binary: str) -> None:
        self.binary = os.path.abspath(binary)

    def run(self, *arguments: str, cwd: str | None = None,
            **environment: str) -> tuple[int, str, str]:
        """A command; exit code, output, errors."""
        clean = {k: v for k, v in os.environ.items() if not k.startswith("TARN_")}
        clean.update({"TARN_URI": "http://127.0.0.1:1", "TARN_ADMIN_URI": "http://127.0.0.1:1",
                      "XDG_CONFIG_HOME": cwd or "/nonexistent",
                      **({"TARN_TOKEN": token()} if token() else {})})
        done = subprocess.run([self.binary, *arguments], capture_output=True, check=False,
                              timeout=120, cwd=cwd, env={**clean, **environment},
                              stdin=subprocess.DEVNULL)
        return (done.returncode, done.stdout.decode(errors="replace"),
                done.stderr.decode(errors="replace"))

    def commands(self, names: Iterable[str]) -> Inventory:
        """Of each command its flags, from its own help."""
        found = {}
        for name in names:
            code, text, _ = self.run("help", *name.split())
            if code == 0:
                found[name] = {"flags": flags_of(text)}
        return found

    def shown(self, *arguments: str, **environment: str) -> dict[str, list[str]]:
        """`config show` as {setting: [value, origin]}."""
        code, text, _ = self.run("config", "show", "--origin", "-o", "json", *arguments,
                                 **environment)
        rows = json.loads(text) if code == 0 else []
        return {row["setting"]: [row["value"], row["origin"]] for row in rows}

    def settings(self, names: Iterable[str]) -> Inventory:
        """Of each setting its default, and what becomes of a value by flag, variable and file."""
        defaults, found = self.shown(), {}
        with tempfile.TemporaryDirectory() as folder:
            for name in names or defaults:
                if name in defaults:
                    found[name] = self.setting(name, defaults[name][0], f"{folder}/x.yaml")
        return found

    def setting(self, name: str, default: str, file: str) -> Inventory:
        """One of them."""
        value = other_value(name, default)
        variable = "TARN_" + re.sub("[.-]", "_", name.upper()) + "S" * (name == "warehouse")
        flag = [f"--{name}"] if default == "false" else [f"--{name}", value]
        text = value if re.fullmatch(r"\d+|true", value) else json.dumps(value)
        if name == "warehouse":
            text = "{other: {location: /tmp/other}}"
        lines = [f"{'  ' * i}{part}:" for i, part in enumerate(name.split("."))]
        pathlib.Path(file).write_text("\n".join(lines) + f" {text}\n", encoding="utf-8")
        return {"default": default, "given": value, "environment": variable,
                "by-flag": self.shown(*flag).get(name),
                "by-environment": self.shown(**{variable: value}).get(name),
                "by-file": self.shown("--config", file).get(name, [None])[0]}

    def texts(self, names: Iterable[str]) -> list[str]:
        """Which of the names are in it: log events, variables of the environment, metrics."""
        data = pathlib.Path(self.binary).read_bytes()
        return [name for name in names if name.encode() in data]


def flags_of(text: str) -> Inventory:
    """Flags of a help text: whether they take a value, their short form, their default."""
    found = {}
    for line in text.splitlines():
        flag = re.match(r"\s+(?:-(\w), )?(--[a-z][a-z0-9.-]*)( \S+)?(?:\s{2,}(.*))?$", line)
        if flag:
            short, name, value, says = flag.groups()
            default = re.search(r"default:? (\S*\d\S*)\)", says or "")
            found[name] = {"takes-value": bool(value), **({"short": short} if short else {}),
                           **({"default": default.group(1)} if default else {})}
    return found


def other_value(name: str, default: str) -> str:
    """Something else than the default, in its form."""
    if name in GIVEN:
        return GIVEN[name]
    if default in ("auto", "false"):
        return {"auto": "off", "false": "true"}[default]
    number = re.fullmatch(r"(\d+)(.*)", default)
    if number is None:
        raise ValueError(f"GIVEN has no value for the setting {name}, whose default is {default}")
    return f"{int(number[1]) + 1}{number[2]}"


# --- what a node answers ---

def routes(node: Node, wanted: Iterable[str]) -> Inventory:
    """Status and error type of each route, for a request without content."""
    found: Inventory = {}
    done = tasks(node)["done"]
    order = ["GET", "HEAD", "POST", "PUT", "DELETE"]
    for route in sorted(wanted, key=lambda text: order.index(text.split()[0])):
        method, path = route.split()
        at = path.split("/v1/")[-1]
        other = "index" if "webhooks" in at else "clicks" if "pipelines" in at else "eager"
        thing = {"jobs": "nightly", "tasks": done, "workers": "w1", "pools": "store",
                 "tenants": "sales"}.get(at.split("/")[0], other)
        names = {"prefix": "lake", "namespace": "shop", "table": "v2", "view": "totals",
                 "function": "nobody", "plan-id": "nobody", "w": "lake", "ns": "shop", "t": "v2",
                 "v": "totals", "n": thing}
        if "{view}" in path or "{v}" in path:
            names.update(namespace="views", ns="views")
        if path.endswith("/unregister"):
            names["table"] = "upgraded"
        answer = exchange(node.address, method, fill(path, names),
                          {} if method in ("POST", "PUT") else None)
        found[route] = {"status": answer.status}
        with contextlib.suppress(ValueError, TypeError, KeyError):
            found[route]["error"] = answer.json["error"]["type"]
    return found


def fill(path: str, names: dict[str, str]) -> str:
    """A route's path with names that the kept folder has."""
    return re.sub(r"\{([a-z-]+)\}", lambda part: names[part[1]], path)


def metrics(address: str) -> Inventory:
    """Families with their type, and the labels that were seen."""
    found: Inventory = {}
    text = exchange(address, "GET", "/metrics").body.decode()
    for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", text, re.M):
        found[name] = {"type": kind, "labels": []}
    for name, labels in re.findall(r"^([a-z_]+)\{([^}]*)\}", text, re.M):
        family = name if name in found else re.sub("_(bucket|sum|count)$", "", name)
        seen = set(re.findall(r'([a-z_]+)="', labels)) - {"le"}
        found[family]["labels"] = sorted(seen | set(found[family]["labels"]))
    return found


def neutral(text: str, folder: str, node: Node | None) -> str:
    """Without what differs from run to run: ports, temporary folders."""
    text = text.replace(folder, "{D}")
    if node:
        text = text.replace(node.address, "{API}").replace(node.admin, "{ADMIN}")
    return text


def tasks(node: Node) -> dict[str, str]:
    """The first task of a worker in each state: {"done": "7"}."""
    listed = exchange(node.address, "GET", "/management/v1/tasks").json["tasks"]
    return {task["state"]: str(task["id"]) for task in reversed(listed) if task["kind"] == "load"}


def members(value: Any) -> Any:
    """What is there, whatever it says."""
    if isinstance(value, dict):
        return {name: members(item) for name, item in value.items()}
    if isinstance(value, list) and value:
        kinds = {json.dumps(members(item), sort_keys=True) for item in value}
        return [AMONG, *map(json.loads, sorted(kinds))]
    return ANY


def outputs(program: Program, lines: str, node: Node | None, folder: str, data: str) -> Inventory:
    """Exit code and JSON of each command."""
    known = {"D": folder, "F": data, **(tasks(node) if node else {})}
    found: Inventory = {}
    environment = {"TARN_URI": f"http://{node.address}", "TARN_ADMIN_URI": f"http://{node.admin}"} \
        if node else {}
    for line in filter(None, map(str.strip, re.split(r"[|\n]", lines))):
        words = shlex.split(re.sub(r"\{(\w+)\}", lambda part: known[part[1]], line))
        code, text, wrong = program.run(*words, "-o", "json", cwd=folder, **environment)
        entry: Inventory = {"exit": code}
        with contextlib.suppress(ValueError):
            entry["json"] = json.loads(neutral(text, folder, node))
            if line.startswith(CHANGING):
                entry["json"] = members(entry["json"])
        if code == 0 and "json" not in entry and text.strip():
            entry["prints"] = "text"
        if code and wrong.strip():
            entry["says"] = wrong.split(":")[0]
        found[line] = entry
    return found


@contextlib.contextmanager
def worker(program: Program, node: Node, scratch: str) -> Iterator[str]:
    """A worker that does tasks of tables meanwhile; where its metrics are."""
    address = f"127.0.0.1:{free_ports(1)[0]}"
    with open(f"{scratch}/worker.log", "wb") as log, subprocess.Popen(
            [program.binary, "worker", "--uri", f"http://{node.address}", "--name", "w2",
             "--scratch", f"{scratch}/work", "--metrics", address,
             *(["--token", token()] if token() else [])],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
        try:
            yield address
        finally:
            process.kill()


def served(program: Program, folder: Folder, wanted: Inventory) -> Inventory:
    """Everything that needs a node, over a copy of the kept data."""
    found: Inventory = {}
    folder.unpack()
    with tempfile.TemporaryDirectory() as scratch:
        try:
            folder.start()
            node = folder.nodes[0]
            found["config"] = exchange(node.address, "GET", "/v1/config").json
            at = exchange(node.address, "GET", "/v1/lake/namespaces/shop/tables/v2").json
            pathlib.Path(f"{scratch}/mixed").write_text("".join(
                f"shop.{name}\t{at['metadata-location']}\n" for name in ("v1", "v2")))
            found["commands-run"] = outputs(program, RUNS, node, scratch, "")
            found["commands-run"].update(outputs(program, GUARDED if token() else "", node,
                                                 scratch, ""))
            with worker(program, node, scratch) as address:
                found["commands-run"].update(outputs(program, WORKED, node, scratch, ""))
                found["metrics-of-worker"] = metrics(address)
            found["etcd"] = {
                path: grpc(node.address, path, ASKED.get(path.split("/")[-1], b"")) is not None
                for path in wanted["etcd"]}
            found["health"] = {path: exchange(node.admin, "GET", path).status
                               for path in ("/livez", "/readyz", "/startupz", "/metrics")}
            # Otherwise only a worker's commit, at its own time, shows the metric of such keys.
            exchange(node.address, "POST", "/v1/lake/namespaces/shop/tables/v2",
                     {"requirements": [], "updates": []},
                     {"Idempotency-Key": "01900000-0000-7000-8000-0000000000ff"})
            found["metrics"] = metrics(node.admin)
            # These appear once something has fallen due, or a read has had to wait. Both depend
            # on the speed of the run.
            for name in "tarn_scheduler_pass_duration_seconds", "tarn_raft_read_duration_seconds":
                found["metrics"].pop(name, None)
            folder.stop()
            found["commands-run"].update(outputs(
                program, STOPPED, None, scratch, os.path.join(folder.place, folder.facts["data"])))
            folder.unpack()
            folder.start()
            found["routes"] = routes(folder.nodes[0], wanted["routes"])
        finally:
            for node in folder.nodes:
                node.kill()
    return found


def collect(binary: str, home: pathlib.Path, wanted: Inventory, clock: Clock) -> Inventory:
    """All that a program shows of what is wanted."""
    program, folder = Program(binary), Folder(binary, home, "clean", clock)
    return {"commands": program.commands(wanted["commands"]),
            "settings": program.settings(wanted["settings"]),
            **{name: program.texts(wanted[name]) for name in LISTS},
            **served(program, folder, wanted)}


# --- comparing ---

def as_sets(inventory: Inventory) -> None:
    """Lists whose order says nothing become objects, which may gain members."""
    for name in LISTS:
        inventory[name] = dict.fromkeys(inventory[name], 1)
    inventory["config"]["endpoints"] = dict.fromkeys(inventory["config"]["endpoints"], 1)
    for entry in inventory["metrics"].values():
        entry["labels"] = dict.fromkeys(entry["labels"], 1)


def released(home: pathlib.Path) -> Inventory:
    """The inventory of a release, with what was changed since on purpose (changed.json)."""
    known = read()[home.name]
    changes = home / "changed.json"
    for change in json.loads(changes.read_text(encoding="utf-8")) if changes.exists() else []:
        entries = known[change["of"]]
        if change["name"] not in entries or not change["why"]:
            raise KeyError(f"{changes}: {change['name']} was no interface, or there is no reason")
        entries[change["name"]] = change["now"]
    return known


def compare(binary: str, home: pathlib.Path, clock: Clock) -> tuple[list[str], int]:
    """What is gone or other than it was, and how many interfaces there were."""
    known = released(home)
    got = collect(binary, home, known, clock)
    as_sets(known)
    as_sets(got)
    return list(differences(known, got)), sum(map(len, known.values()))
