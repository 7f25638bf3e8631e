# SPDX-License-Identifier: Apache-2.0
"""A mock for Confluent's schema registry, and Confluent's serializers for any registry.

The mock has the routes that serializers and tarn use, with the documented answers and error
codes: https://docs.confluent.io/platform/current/schema-registry/develop/api.html
"""

import base64
import http.server
import json
import pathlib
import ssl
import tempfile
import threading
import urllib.parse
from collections.abc import Callable
from typing import Any

import grpc_tools
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

MEDIA_TYPES = ("application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json",
               "application/json")
Answer = tuple[int, Any]
Serializer = Callable[[Any], bytes]
Field = descriptor_pb2.FieldDescriptorProto


def error(code: int, message: str) -> Answer:
    return int(str(code)[:3]), {"error_code": code, "message": message}


def field_text(field: Any, is_proto3: bool) -> str:
    label = Field.Label.Name(field.label).removeprefix("LABEL_").lower() + " "
    if label == "optional " and not field.proto3_optional:
        label = "" if is_proto3 or field.HasField("oneof_index") else label
    kind = field.type_name or Field.Type.Name(field.type).removeprefix("TYPE_").lower()
    return f"{label}{kind} {field.name} = {field.number};"


def enum_text(enum: Any) -> str:
    return f"enum {enum.name} {{ {' '.join(f'{v.name} = {v.number};' for v in enum.value)} }}"


def message_text(message: Any, is_proto3: bool) -> str:
    lines = ["option map_entry = true;"] if message.options.map_entry else []
    oneofs: dict[str, list[str]] = {}
    for field in message.field:
        if field.HasField("oneof_index") and not field.proto3_optional:
            name = message.oneof_decl[field.oneof_index].name
            oneofs.setdefault(name, []).append(field_text(field, is_proto3))
        else:
            lines.append(field_text(field, is_proto3))
    lines += [f"oneof {name} {{ {' '.join(fields)} }}" for name, fields in oneofs.items()]
    lines += [message_text(inner, is_proto3) for inner in message.nested_type]
    lines += [enum_text(enum) for enum in message.enum_type]
    return "\n".join([f"message {message.name} {{", *lines, "}"])


def proto_text(schema: str) -> str:
    """Python's serializer sends a descriptor in base64. The registry answers with text, in which
    types have their full names and a map is a repeated entry."""
    if " " in schema:
        return schema
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(schema))
    lines = [f'syntax = "{file.syntax or "proto2"}";']
    lines += [f"package {file.package};"] if file.package else []
    lines += [f'import "{name}";' for name in file.dependency]
    lines += [message_text(message, file.syntax == "proto3") for message in file.message_type]
    return "\n".join(lines + [enum_text(enum) for enum in file.enum_type])


class Registry:
    """Serves on a free port of the loopback address until close()."""

    def __init__(self, login: str = "", tls: ssl.SSLContext | None = None) -> None:
        self.login = login  # user:password
        self.schemas: list[dict[str, Any]] = []  # the id is the index + 1
        self.subjects: dict[str, list[int]] = {}
        self.deleted: set[str] = set()  # subjects, deleted softly
        self.failure: Answer | None = None  # the answer to every GET
        self.asked: list[str] = []
        self.lock = threading.Lock()
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler_for(self))
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def version(self, subject: str, number: int) -> Answer:
        schema_id = self.subjects[subject][number - 1]
        return 200, {"subject": subject, "version": number, "id": schema_id,
                     **self.schemas[schema_id - 1]}

    def get(self, target: str) -> Answer:
        url = urllib.parse.urlsplit(target)
        match [urllib.parse.unquote(part) for part in url.path.split("/")[1:]]:
            case ["schemas", "ids", number] if number.isdigit() and int(number) < 2**31:
                if not 1 <= int(number) <= len(self.schemas):
                    return error(40403, f"Schema {number} not found")
                return 200, self.schemas[int(number) - 1]
            case ["subjects", subject, "versions", number]:
                if subject not in self.subjects or (
                        subject in self.deleted and "deleted=true" not in url.query):
                    return error(40401, f"Subject '{subject}' not found.")
                count = len(self.subjects[subject])
                if number in ("latest", "-1"):
                    return self.version(subject, count)
                if not number.isdigit() or int(number) < 1:
                    return error(42202, f"The specified version '{number}' is not valid.")
                if int(number) > count:
                    return error(40402, f"Version {number} not found.")
                return self.version(subject, int(number))
        return error(404, "HTTP 404 Not Found")

    def post(self, target: str, body: dict[str, Any]) -> Answer:
        parts = [urllib.parse.unquote(part) for part in target.split("?")[0].split("/")[1:]]
        if parts[0] != "subjects" or parts[2:] not in ([], ["versions"]):
            return error(404, "HTTP 404 Not Found")
        kind = body.get("schemaType", "AVRO")
        schema = {"schema": proto_text(body["schema"]) if kind == "PROTOBUF" else body["schema"]}
        if kind != "AVRO":  # the registry leaves out what is the default
            schema["schemaType"] = kind
        if body.get("references"):
            schema["references"] = body["references"]
        if parts[2:] and schema not in self.schemas:
            self.schemas.append(schema)
        schema_id = self.schemas.index(schema) + 1 if schema in self.schemas else 0
        versions = self.subjects.get(parts[1], [])
        if not parts[2:]:
            return (self.version(parts[1], versions.index(schema_id) + 1)
                    if schema_id in versions else error(40403, "Schema not found"))
        if schema_id not in versions:
            self.subjects[parts[1]] = [*versions, schema_id]
        return 200, {"id": schema_id}


def handler_for(registry: Registry) -> type[http.server.BaseHTTPRequestHandler]:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def answer(self, body: bytes) -> Answer:
            login = "Basic " + base64.b64encode(registry.login.encode()).decode()
            if registry.login and self.headers["Authorization"] != login:
                return error(401, "Unauthorized")
            if not any(kind in self.headers.get("Accept", "*/*") for kind in (*MEDIA_TYPES, "*/*")):
                return error(406, "HTTP 406 Not Acceptable")
            if self.command == "POST":
                return registry.post(self.path, json.loads(body))
            registry.asked.append(self.path)
            return registry.failure or registry.get(self.path)

        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with registry.lock:
                status, answer = self.answer(body)
            text = (answer if isinstance(answer, str) else json.dumps(answer)).encode()
            self.send_response(status)
            self.send_header("Content-Type", MEDIA_TYPES[0])
            self.send_header("Content-Length", str(len(text)))
            if 300 <= status < 400:
                self.send_header("Location", registry.url + "/moved")
            self.end_headers()
            self.wfile.write(text)

        do_POST = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            pass

    return Handler


def compile_protos(files: dict[str, str]) -> Any:
    """The descriptor pool of .proto files, by Google's compiler."""
    pool = descriptor_pool.DescriptorPool()
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            path = pathlib.Path(folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        known = pathlib.Path(grpc_tools.__file__).parent / "_proto"
        assert protoc.main(["protoc", f"-I{folder}", f"-I{known}", "--include_imports",
                            f"-o{folder}/set", *files]) == 0
        compiled = pathlib.Path(folder, "set").read_bytes()
    for file in descriptor_pb2.FileDescriptorSet.FromString(compiled).file:
        pool.Add(file)
    return pool


class Serializers:
    """Each method returns a function from a value to the bytes of a message."""

    def __init__(self, url: str, **options: str) -> None:
        self.client = SchemaRegistryClient({"url": url, **options})
        self.conf = {"subject.name.strategy.type": "TOPIC"}

    def register(self, subject: str, text: str, kind: str, name: str = "") -> Any:
        """Returns a reference to the schema."""
        self.client.register_schema(subject, Schema(text, kind))
        version = self.client.lookup_schema(subject, Schema(text, kind)).version
        return SchemaReference(name or subject, subject, version)

    def avro(self, topic: str, schema: Any, references: Any = (), key: bool = False) -> Serializer:
        serializer = AvroSerializer(self.client, Schema(json.dumps(schema), "AVRO", [*references]),
                                    conf=self.conf)
        context = SerializationContext(topic, MessageField.KEY if key else MessageField.VALUE)
        return lambda value: serializer(value, context)

    def json(self, topic: str, schema: Any) -> Serializer:
        serializer = JSONSerializer(json.dumps(schema), self.client, conf=self.conf)
        return lambda value: serializer(value, SerializationContext(topic, MessageField.VALUE))

    def protobuf(self, topic: str, files: dict[str, str], name: str,
                 key: bool = False) -> Serializer:
        """Values are given in Protobuf's JSON form."""
        kind = message_factory.GetMessageClass(compile_protos(files).FindMessageTypeByName(name))
        serializer = ProtobufSerializer(kind, self.client, self.conf)
        context = SerializationContext(topic, MessageField.KEY if key else MessageField.VALUE)
        return lambda value: serializer(json_format.ParseDict(value, kind()), context)
