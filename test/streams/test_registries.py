# SPDX-License-Identifier: Apache-2.0
"""The ways in which messages name their schemas, and in which a pipeline logs in at a registry."""

import base64
import contextlib
import http.server
import io
import json
import ssl
import struct
import subprocess
import threading
import urllib.parse
import uuid
import zlib
from collections.abc import Callable, Iterator
from typing import Any

import fastavro
import harness
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from confluent_kafka.schema_registry import header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from harness import expect
from schema_registry import Answer, Registry, Serializers, error
from test_formats import expect_reasons, record
from test_values import replay_with, roomy_lake, start
from streams import PASSWORD, PIPELINES, USER, Streams, ids, pem

ORDER = record("Order", id="long")
SCHEMA = {"schema": json.dumps(ORDER)}
VERSION = uuid.UUID("b7b4a7f0-9c96-4e4a-a687-fb5de9ef0c63")
AWS_KEY = Credentials("AKIDEXAMPLE", "secret", "session")


def order(number: int) -> bytes:
    out = io.BytesIO()
    fastavro.schemaless_writer(out, ORDER, {"id": number})
    return out.getvalue()


def framed(schema: int, number: int) -> bytes:
    return struct.pack(">bI", 0, schema) + order(number)


@contextlib.contextmanager
def serving(answer: Callable[[Any, bytes], Answer]) -> Iterator[str]:
    """The URL of a server that gives `answer` each request and its body."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, body = answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            text = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        do_POST = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class RegistryWithGuids(Registry):
    """The GUID of a schema is its id. In the context `eu`, each id is that of another schema."""

    def post(self, target: str, body: dict[str, Any]) -> Answer:
        code, answer = super().post(target, body)
        guid = str(uuid.UUID(int=answer["id"]))
        return code, {**answer, **self.schemas[answer["id"] - 1], "guid": guid}

    def get(self, target: str) -> Answer:
        if urllib.parse.unquote(target).endswith("?subject=:.eu:"):
            return 200, {"schema": json.dumps(record("Order", eu="long"))}
        guid = target.partition("/schemas/guids/")[2]
        return super().get(f"/schemas/ids/{uuid.UUID(guid).int}" if guid else target)


def apicurio(request: Any, _: bytes) -> Answer:
    path = request.path.removesuffix("/references")
    if path not in ("/apis/registry/v2/ids/globalIds/7", "/apis/registry/v3/ids/contentIds/8"):
        return 404, {"error_code": 404, "name": "ArtifactNotFoundException"}
    return 200, ORDER if path == request.path else []


def glue(request: Any, body: bytes) -> Answer:
    """Checks the signature with AWS's own library."""
    names = request.headers["Authorization"].split("SignedHeaders=")[1].split(",")[0].split(";")
    signed = AWSRequest("POST", f"http://{request.headers['Host']}{request.path}", data=body,
                        headers={name: request.headers[name] for name in names})
    signed.context["timestamp"] = request.headers["X-Amz-Date"]
    signer = SigV4Auth(AWS_KEY, "glue", "us-east-1")
    text = signer.string_to_sign(signed, signer.canonical_request(signed))
    wanted = signer.signature(text, signed)
    if (not request.headers["Authorization"].endswith(f"Signature={wanted}")
            or request.headers["X-Amz-Security-Token"] != AWS_KEY.token):
        return 400, {"__type": "InvalidSignatureException"}
    if (request.headers["X-Amz-Target"], json.loads(body)) != (
            "AWSGlue.GetSchemaVersion", {"SchemaVersionId": str(VERSION)}):
        return 400, {"__type": "EntityNotFoundException"}
    return 200, {"SchemaDefinition": json.dumps(ORDER), "DataFormat": "AVRO"}


def expect_ids(here: Streams, table: str, messages: int, wanted: list[int]) -> None:
    state = here.committed(table, messages)
    expect(state["rows"] > 0 and ids(here.rows(table)) == wanted, state)


def test_framings_and_contexts(group: Any) -> None:
    with (roomy_lake(group) as here, contextlib.closing(RegistryWithGuids()) as registry,
          serving(apicurio) as apicurio_url, serving(glue) as glue_url):
        clients = Serializers(registry.url)
        write = AvroSerializer(clients.client, json.dumps(ORDER), conf={
            **clients.conf, "schema.id.serializer": header_schema_id_serializer})

        def in_header(part: MessageField, number: int) -> dict[str, Any]:
            context = SerializationContext("t", part, [])
            return {part.value: write({"id": number}, context), "headers": context.headers}
        start(here, "header", [*(in_header(MessageField.VALUE, n) for n in (1, 2)), framed(1, 3),
                               in_header(MessageField.KEY, 2)],
              format="avro", registry=registry.url, key=["id"], on_doubt="report")
        start(here, "context", [framed(1, 1)], format="avro", registry=registry.url,
              registry_context="eu")
        start(here, "two", [{"value": order(1),
                             "headers": {"apicurio.value.globalId": struct.pack(">q", 7)}}],
              format="avro", registry=registry.url)
        start(here, "three", [framed(8, 1), framed(9, 2)], format="avro", registry_api="apicurio",
              registry=apicurio_url + "/apis/registry/v3")
        start(here, "glue", [b"\3\0" + VERSION.bytes + order(1), b"\3\0" + bytes(16),
                             b"\3\5" + VERSION.bytes + zlib.compress(order(2))],
              format="avro", registry_api="glue", registry=glue_url,
              registry_user=AWS_KEY.access_key,
              secrets={"registry-password": AWS_KEY.secret_key, "registry-token": AWS_KEY.token})

        expect_ids(here, "header", 4, [1, 3])
        here.committed("context", 1)
        expect(here.rows("context") == [{"eu": 1}], "the schema of the context")
        expect_ids(here, "three", 2, [1])
        expect_reasons(here, "three", "does not have /ids/contentIds/9")
        expect_ids(here, "glue", 3, [1, 2])
        expect_reasons(here, "glue", "does not have")
        here.committed("two", 1)
        expect_reasons(here, "two", 'set "registry-api" to apicurio')
        replay_with(here, "two", {"registry-api": "apicurio",
                                  "registry": apicurio_url + "/apis/registry/v2"})
        topic = here.manage("GET", "/two")["definition"]["topics"][0]
        here.broker.produce(topic, [struct.pack(">bq", 0, 7) + order(2)])
        expect_ids(here, "two", 2, [1, 2])

        definition = here.manage("GET", "/glue")["definition"]
        for unused in ("registry-context", "registry-token-scope", "registry-token-url"):
            code, answer = harness.request(here.world.port, "PUT", f"{PIPELINES}/glue",
                                           definition | {unused: glue_url})
            expect(code == 400, (unused, answer))


class Provider:
    """An identity provider at /token, and a registry that wants one of its tokens."""

    def __init__(self) -> None:
        self.valid = {"fixed"}
        self.issued = 0

    def answer(self, request: Any, body: bytes) -> Answer:
        kind, _, login = request.headers.get("Authorization", "").partition(" ")
        if request.path != "/token":
            return (200, SCHEMA) if kind == "Bearer" and login in self.valid else error(401, "No")
        if (urllib.parse.unquote(base64.b64decode(login).decode()) != f"{USER}:{PASSWORD}"
                or urllib.parse.parse_qs(body.decode()) != {
                    "grant_type": ["client_credentials"], "scope": ["schemas read"]}):
            return 401, {"error": "invalid_client"}
        self.issued += 1
        self.valid.add(f"t{self.issued}")
        return 200, {"access_token": f"t{self.issued}", "token_type": "Bearer", "expires_in": 3600}


def test_tokens_and_certificates(group: Any) -> None:
    provider = Provider()
    with roomy_lake(group) as here, serving(provider.answer) as url:
        pki = f"{here.broker.folder}/pki"
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{pki}/ca.crt")
        tls.load_cert_chain(f"{pki}/store.pem")
        tls.verify_mode = ssl.CERT_REQUIRED
        key = subprocess.check_output(["openssl", "pkey", "-in", f"{pki}/{USER}.key", "-aes256",
                                       "-passout", f"pass:{PASSWORD}"], text=True)
        with contextlib.closing(Registry(tls=tls)) as registry:
            registry.schemas.append(SCHEMA)
            start(here, "certificate", [framed(1, 1)], format="avro", registry=registry.url,
                  brokers=here.broker.listeners["SSL"], security="tls",
                  ca_certificate=pem(here.broker, "ca.crt"),
                  client_certificate=pem(here.broker, f"{USER}.crt"),
                  secrets={"client-key": key, "client-key-password": PASSWORD})
            for name, token in (("fixed", "fixed\n"), ("wrong", "other")):
                start(here, name, [framed(1, 1)], format="avro", registry=url,
                      secrets={"registry-token": token})
            oauth = {"format": "avro", "registry": url, "registry_token_url": url + "/token",
                     "registry_token_scope": "schemas read", "registry_user": USER}
            start(here, "unknown", [framed(1, 1)], **oauth, secrets={"registry-password": "other"})
            topic = start(here, "oauth", [framed(1, 1), framed(2, 2)], **oauth,
                          secrets={"registry-password": PASSWORD})

            expect_ids(here, "oauth", 2, [1, 2])
            expect(provider.issued == 1, "a token is used again")
            provider.valid.remove("t1")
            here.broker.produce(topic, [framed(3, 3)])
            expect_ids(here, "certificate", 1, [1])
            expect_ids(here, "fixed", 1, [1])
            for name, words in (("wrong", "registry-token"), ("unknown", "could not get a token")):
                here.until_problem(name, words)
                expect(here.manage("GET", f"/{name}")["rejected"] == 0, "the messages wait")
            expect_ids(here, "oauth", 3, [1, 2, 3])
