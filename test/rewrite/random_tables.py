# SPDX-License-Identifier: Apache-2.0
"""Random Iceberg tables: schemas with nested types that change between files, and their rows.

A field is {"id", "name", "type"[, "initial-default"]}; a type is Iceberg's name of a primitive, or
{"type": "struct", "fields"}, {"type": "list", "element-id", "element"} or {"type": "map", …}, as in
a table's metadata.  A struct's value is a dictionary by field-id, so that it outlives renames.
"""

import copy
import datetime
import decimal
import uuid

import pyarrow as pa

NAMES = ["a", "b c", "d.e", 'q"uote', "it's", "größe", "select", "file_row_number", "filename",
         "名前", "x;--", "k", "v", "element", "list", "o0", "c0", "$", "tab\tname", "Ω", "x1", "new"]
UTC = datetime.timezone.utc
EPOCH = datetime.datetime(1970, 1, 1)


def micros(chance):
    return datetime.timedelta(microseconds=chance.randrange(-10**15, 4 * 10**15))


PRIMITIVES = {
    "boolean": (pa.bool_(), lambda c: c.random() < .5),
    "int": (pa.int32(), lambda c: c.choice([0, -1, 2**31 - 1, -2**31, c.randrange(-99, 99)])),
    "long": (pa.int64(), lambda c: c.choice([2**63 - 1, -2**63, c.randrange(-10**12, 10**12)])),
    "float": (pa.float32(), lambda c: c.choice([0.5, -2.25, float("inf"), c.randrange(999) / 8])),
    "double": (pa.float64(), lambda c: c.choice([float("nan"), -0.0, 1e300, c.random()])),
    "decimal(7, 2)": (pa.decimal128(7, 2),
                      lambda c: decimal.Decimal(c.randrange(-10**7 + 1, 10**7)).scaleb(-2)),
    "decimal(18, 3)": (pa.decimal128(18, 3),
                       lambda c: decimal.Decimal(c.randrange(-10**18 + 1, 10**18)).scaleb(-3)),
    "decimal(38, 2)": (pa.decimal128(38, 2),
                       lambda c: decimal.Decimal(str(c.randrange(-10**30, 10**30))).scaleb(
                           -2, decimal.Context(prec=40))),
    "date": (pa.date32(), lambda c: datetime.date(1, 1, 1) + datetime.timedelta(
        days=c.randrange(3_000_000))),
    "time": (pa.time64("us"), lambda c: (EPOCH + micros(c)).time()),
    "timestamp": (pa.timestamp("us"), lambda c: EPOCH + micros(c)),
    "timestamptz": (pa.timestamp("us", "UTC"), lambda c: (EPOCH + micros(c)).replace(tzinfo=UTC)),
    "string": (pa.string(), lambda c: c.choice(["", "plain", "ünï\0code", "x" * 300, "'\"\\"])),
    # As bytes: PyArrow cannot make nested arrays of its own type for them.
    "uuid": (pa.binary(16), lambda c: c.randbytes(16)),
    "binary": (pa.binary(), lambda c: c.randbytes(c.choice([0, 3, 40]))),
}
# Iceberg's spec, "Schema Evolution": what a type may become.
WIDER = {"int": "long", "float": "double", "decimal(7, 2)": "decimal(38, 2)"}
DEFAULTS = {"int": 7, "long": -5, "string": "it's", "double": 1.5, "boolean": True,
            "decimal(7, 2)": "14.20", "date": "2017-11-16", "time": "22:31:08.123456",
            "timestamp": "2017-11-16T22:31:08.123456",
            "timestamptz": "2017-11-16T22:31:08.123456+00:00",
            "uuid": "f79c3e09-677c-4bbd-a479-3f349cb785e7", "binary": "00ff10"}


def default_value(field):
    """What rows of older files have in a field."""
    text = field.get("initial-default")
    if text is None or not isinstance(text, str):
        return text
    return {
        "decimal": decimal.Decimal, "date": datetime.date.fromisoformat,
        "time": datetime.time.fromisoformat, "timestamp": datetime.datetime.fromisoformat,
        "timestamptz": datetime.datetime.fromisoformat,
        "uuid": lambda text: uuid.UUID(text).bytes,
        "binary": bytes.fromhex, "string": str}[field["type"].split("(")[0]](text)


class Schema:
    """A table's schema that changes at random."""

    def __init__(self, chance):
        self.chance = chance
        self.last_id = 0
        self.root = self.struct(0, chance.randrange(2, 7))

    def next_id(self):
        self.last_id += 1
        return self.last_id

    def struct(self, depth, size):
        fields = []
        for name in self.chance.sample(NAMES, size):
            fields.append({"id": self.next_id(), "name": name, "required": False,
                           "type": self.type(depth + 1)})
        return {"type": "struct", "fields": fields}

    def type(self, depth):
        kind = self.chance.choice(["struct", "list", "map"] + ["leaf"] * 3 * depth)
        if kind == "struct":
            return self.struct(depth, self.chance.randrange(1, 4))
        if kind == "list":
            return {"type": "list", "element-id": self.next_id(), "element-required": False,
                    "element": self.type(depth + 1)}
        if kind == "map":
            return {"type": "map", "key-id": self.next_id(), "value-id": self.next_id(),
                    "value-required": False,
                    "key": self.chance.choice(["string", "int", "date", "uuid"]),
                    "value": self.type(depth + 1)}
        return self.chance.choice(list(PRIMITIVES))

    def change(self):
        """Changes one struct somewhere, or the type of one of its fields."""
        fields = self.chance.choice(list(structs(self.root)))["fields"]
        free = [name for name in NAMES if name not in {field["name"] for field in fields}]
        field = self.chance.choice(fields)
        what = self.chance.choice(["rename", "add", "add", "drop", "move", "widen", "widen"])
        if what == "rename":
            field["name"] = self.chance.choice(free)
        elif what == "add":
            kind = self.chance.choice([self.type(2), self.chance.choice(list(DEFAULTS))])
            new = {"id": self.next_id(), "name": self.chance.choice(free), "required": False,
                   "type": kind}
            if isinstance(kind, str) and kind in DEFAULTS and self.chance.random() < .7:
                new["initial-default"] = DEFAULTS[kind]
            fields.insert(self.chance.randrange(len(fields) + 1), new)
        elif what == "drop" and len(fields) > 1:
            fields.remove(field)
        elif what == "move":
            self.chance.shuffle(fields)
        elif what == "widen" and isinstance(field["type"], str):
            field["type"] = WIDER.get(field["type"], field["type"])

    def now(self):
        return copy.deepcopy(self.root)


def structs(kind):
    """Every struct below a type, itself included; a map's keys stay as they are."""
    if isinstance(kind, str):
        return
    if kind["type"] == "struct":
        yield kind
        for field in kind["fields"]:
            yield from structs(field["type"])
    yield from structs(kind.get("element", "") or "")
    yield from structs(kind.get("value", "") or "")


def arrow_field(name, number, kind):
    return pa.field(name, arrow_type(kind), True, {"PARQUET:field_id": str(number)})


def arrow_type(kind):
    if isinstance(kind, str):
        return PRIMITIVES[kind][0]
    if kind["type"] == "struct":
        return pa.struct([arrow_field(f["name"], f["id"], f["type"]) for f in kind["fields"]])
    if kind["type"] == "list":
        return pa.list_(arrow_field("element", kind["element-id"], kind["element"]))
    key = arrow_field("key", kind["key-id"], kind["key"]).with_nullable(False)
    return pa.map_(key, arrow_field("value", kind["value-id"], kind["value"]))


def random_value(chance, kind, nullable=True):
    if nullable and chance.random() < .15:
        return None
    if isinstance(kind, str):
        return PRIMITIVES[kind][1](chance)
    if kind["type"] == "struct":
        return {field["id"]: random_value(chance, field["type"]) for field in kind["fields"]}
    size = chance.choice([0, 1, 3])
    if kind["type"] == "list":
        return [random_value(chance, kind["element"]) for _ in range(size)]
    keys = {random_value(chance, kind["key"], False) for _ in range(size)}
    return [(key, random_value(chance, kind["value"])) for key in keys]


def seen_as(value, kind):
    """A value under a schema, perhaps a later one than its own: by names."""
    if value is None or isinstance(kind, str):
        return value
    if kind["type"] == "struct":
        return {field["name"]: seen_as(value[field["id"]], field["type"])
                if field["id"] in value else default_value(field) for field in kind["fields"]}
    if kind["type"] == "list":
        return [seen_as(one, kind["element"]) for one in value]
    return [(seen_as(key, kind["key"]), seen_as(one, kind["value"])) for key, one in value]


def plain(value):
    """A value that PyArrow has read, with UUIDs as bytes and one spelling of UTC."""
    if isinstance(value, uuid.UUID):
        return value.bytes
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return value.replace(tzinfo=UTC)
    if isinstance(value, dict):
        return {name: plain(one) for name, one in value.items()}
    if isinstance(value, (list, tuple)):
        return type(value)(plain(one) for one in value)
    return value


def same_type(read, wanted):
    """Equal types, names and field-ids at every depth; UUIDs must be annotated as such."""
    if wanted == pa.binary(16):
        return read == pa.uuid()
    if read.num_fields != wanted.num_fields or read.id != wanted.id:
        return False
    fields = [(read.field(at), wanted.field(at)) for at in range(read.num_fields)]
    if pa.types.is_map(read):
        fields = [(read.key_field, wanted.key_field), (read.item_field, wanted.item_field)]
    elif read.num_fields == 0:
        return read == wanted
    return all(one.name == other.name and one.metadata == other.metadata
               and same_type(one.type, other.type) for one, other in fields)
