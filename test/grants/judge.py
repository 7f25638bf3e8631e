# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/reference/privileges.md as a program, without indexes. It knows no server."""

import dataclasses
import functools
import ipaddress
from typing import Iterator, NamedTuple

ALL = frozenset("describe read append write alter create drop maintain locate grant audit work "
                "operate delegate own".split())
INCLUDES = {name: {name} for name in ALL} | {
    "read": {"read", "describe"}, "append": {"append", "read", "describe"},
    "write": {"write", "append", "read", "describe"}, "alter": {"alter", "describe"},
    "drop": {"drop", "describe"}, "maintain": {"maintain", "work", "read", "describe"},
    "own": set(ALL)}
VIEW = {"describe", "read", "alter", "drop", "grant", "own"}
TABLE = VIEW | {"append", "write", "maintain"}
GRANTABLE = {"view": VIEW, "table": TABLE, "namespace": TABLE | {"create"},
             "warehouse": TABLE | {"create", "locate", "audit"}, "server": set(ALL)}
EFFECTS = {"compact": {"maintain"}, "expire-rows": {"maintain", "write"}}
COMMITS = {"append": ["append"], "overwrite": ["write"], "delete": ["write"],
           "replace": ["write", "maintain"]}  # one of these privileges
UNSEEING = {"work", "operate", "delegate"}
NOW = "2050-01-01T00:00:00Z"  # conditions name times long before today or after this


class Statement(NamedTuple):
    effect: str
    subject: str
    privilege: str
    condition: tuple[tuple[str, str], ...] = ()
    option: bool = False


class Caller(NamedTuple):
    subjects: set[str]
    address: str = "127.0.0.1"
    tenant: str = ""


@dataclasses.dataclass(eq=False)
class Thing:
    """The server, a tenant, a warehouse, a namespace, a table or a view."""
    kind: str
    name: str = ""
    parent: "Thing | None" = None
    children: list["Thing"] = dataclasses.field(default_factory=list)
    statements: set[Statement] = dataclasses.field(default_factory=set)
    properties: dict[str, str] = dataclasses.field(default_factory=dict)
    managed: bool = False
    inherited: set[tuple] = dataclasses.field(default_factory=set)  # subject and condition
    tenant: "Thing | None" = None  # of a warehouse
    author: str = ""  # of a view

    def upwards(self) -> list["Thing"]:
        return [self, *(self.parent.upwards() if self.parent else ())]

    def places(self) -> list["Thing"]:
        """All whose grants hold for it."""
        above = self.upwards()
        return above + [each.tenant for each in above if each.tenant]

    def downwards(self) -> Iterator["Thing"]:
        yield self
        for child in self.children:
            yield from child.downwards()


def subjects(own: set[str], roles: dict[str, set[str]]) -> set[str]:
    """A user and its groups, `everyone`, and all roles that they lead to."""
    found = own | {"everyone"}
    while more := {role for role, members in roles.items() if members & found} - found:
        found |= more
    return found


@functools.cache
def lies_in(address: str, network: str) -> bool:
    return ipaddress.ip_address(address) in ipaddress.ip_network(network)


def holds(statement: Statement, caller: Caller, thing: Thing) -> bool:
    condition = dict(statement.condition)
    if "network" in condition and not lies_in(caller.address, condition["network"]):
        return False
    if "property" in condition and (thing.kind not in ("table", "view") or
                                    thing.properties.get(condition["property"])
                                    != condition["value"]):
        return False
    return condition.get("from", "") <= NOW < condition.get("until", "9")


def in_force(caller: Caller, thing: Thing, effect: str) -> list[tuple[Thing, Statement]]:
    return [(place, each) for place in thing.places() for each in place.statements
            if each.subject in caller.subjects and each.effect == effect
            and holds(each, caller, thing)]


def forbidden(caller: Caller, thing: Thing) -> set[str]:
    if caller.tenant and thing.kind != "server" and not any(
            (each.kind, each.name) == ("tenant", caller.tenant) for each in thing.places()):
        return set(ALL)
    named = {each.privilege for _, each in in_force(caller, thing, "forbid")}
    return {name for name in ALL if INCLUDES[name] & named} if named else named


def privileges(caller: Caller, thing: Thing) -> set[str]:
    found: set[str] = set()
    for place, each in in_force(caller, thing, "grant"):
        inside_managed = each.privilege == "own" and any(t.managed for t in place.upwards()[1:])
        found |= ALL - {"grant"} if inside_managed else INCLUDES[each.privilege]
    return found - forbidden(caller, thing)


def may_grant(caller: Caller, thing: Thing, privilege: str) -> bool:
    """By `grant`, or by the grant option of a privilege that the caller has."""
    has = privileges(caller, thing)
    return "grant" in has or privilege in has and any(
        each.option and each.privilege != "own" and privilege in INCLUDES[each.privilege]
        for _, each in in_force(caller, thing, "grant"))


def has_grant_inside(caller: Caller, thing: Thing) -> bool:
    """On something inside it, or for all tables in it that have a property."""
    inside = [each for inner in thing.downwards() if inner is not thing
              for each in inner.statements]
    for each in (each for place in thing.places() for each in place.statements):
        asked = dict(each.condition)
        if "property" in asked and INCLUDES[each.privilege] - UNSEEING - forbidden(caller, thing) \
                and holds(each, caller,
                          Thing("table", properties={asked["property"]: asked["value"]})):
            inside.append(each)
    return "describe" not in forbidden(caller, thing) and any(
        each.effect == "grant" and each.subject in caller.subjects for each in inside)


def sees(caller: Caller, thing: Thing) -> bool:
    showing = privileges(caller, thing) - UNSEEING
    if thing.kind in ("table", "view"):
        return bool(showing - {"create", "locate", "audit"})
    if thing.kind == "tenant":
        return bool(showing)
    return thing.kind == "server" or bool(showing) or has_grant_inside(caller, thing)


def forbids_on(places: list[Thing], properties: dict[str, str]) -> set[Statement]:
    """Those that may still hold for a table with these properties, as plain forbids."""
    found = set()
    for each in (each for place in places for each in place.statements if each.effect == "forbid"):
        condition = dict(each.condition)
        name, value = condition.pop("property", None), condition.pop("value", None)
        if (name is None or properties.get(name) == value) and condition.get("until", "9") > NOW:
            found.add(each._replace(condition=tuple(sorted(condition.items()))))
    return found


def left_by(thing: Thing) -> set[Statement]:
    """What waits on its name: its own forbids, and those that it has by its properties."""
    by_place = [Thing(place.kind, statements={each for each in place.statements
                                              if "property" in dict(each.condition)})
                for place in thing.places()[1:]]
    return forbids_on([thing, *by_place], thing.properties)


def forget_lifted(thing: Thing) -> None:
    thing.inherited &= {(each.subject, each.condition) for each in thing.statements
                        if each.effect == "forbid"}


def inherit(thing: Thing, forbids: set[Statement], is_same: bool) -> None:
    present = forbids_on(thing.places()[not is_same:], thing.properties if is_same else {})
    forget_lifted(thing)
    for each in forbids:
        if each.privilege in GRANTABLE[thing.kind] and not any(
                other.privilege == each.privilege and other.subject in (each.subject, "everyone")
                and other.condition in ((), each.condition) for other in present):
            thing.statements.add(each)
            thing.inherited.add((each.subject, each.condition))


def is_inherited(thing: Thing, forbid: Statement) -> bool:
    return any(each[:3] == forbid[:3] and (each.subject, each.condition) in thing.inherited
               for each in thing.statements)


def may_commit(caller: Caller, table: Thing, operation: str) -> bool:
    """By a direct request. Work that the caller owns may do no more."""
    return bool(privileges(caller, table).intersection(COMMITS[operation]))


def may_own(caller: Caller, table: Thing, kind: str) -> bool:
    """A task of this kind. A pipeline's commit is judged by itself."""
    if kind == "ingest":
        return True
    if kind in EFFECTS:
        return EFFECTS[kind] <= privileges(caller, table)
    return "work" in privileges(caller, table.upwards()[-1])


def status(caller: Caller, thing: Thing, *needed: str) -> int:
    """200, 403 or 404 for a request that needs all these privileges."""
    if not sees(caller, thing):
        return 404
    return 200 if privileges(caller, thing).issuperset(needed) else 403
