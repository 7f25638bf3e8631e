# SPDX-License-Identifier: Apache-2.0
"""The S3 server of the production setup: one MinIO for each process of the tests.

MinIO checks signatures, and its token service enforces session policies as Amazon documents them.
SeaweedFS 4.18 does not fit: with such a policy it refuses listings, multipart uploads and deletes
of several objects.
"""

import atexit
import functools
import itertools
import json
import os
import shutil
import tempfile
import threading
from typing import Any

import runner
from node import Process, free_ports, http_status

PROGRAM = runner.ROOT / "build/minio/bin/minio"
KEY, SECRET, REGION = "owner", "secret-of-the-store", "us-east-1"
KMS_KEY = "lake-key"  # used only for the objects that ask for it
ROLE = "arn:aws:iam::123456789012:role/lake"
# It has a list and a single text, for MinIO has a decoder for each.
FIRST_POLICY = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": "arn:aws:s3:::none/*"}]}
_lock = threading.Lock()


def profile(uri: str) -> dict[str, Any]:
    """The storage profile for the server at `uri`, which another process may have started."""
    return {"endpoint": uri, "sts-endpoint": uri, "region": REGION, "path-style": True,
            "allow-private-endpoint": True, "access-key-id": KEY, "secret-access-key": SECRET,
            "credentials": "sts", "role-arn": ROLE}


class Server:
    """`client` has the keys of the owner, which only the nodes and the judges of a test use."""

    def __init__(self) -> None:
        import boto3  # it loads slowly, and the simple setup does not need it
        from botocore.config import Config
        if not PROGRAM.exists():
            raise runner.Failure("there is no MinIO; ./dev setup production installs it")
        folder, (port,) = tempfile.mkdtemp(prefix="tarn-minio-"), free_ports(1)
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        self.address, self.uri = f"127.0.0.1:{port}", f"http://127.0.0.1:{port}"
        self.process = Process([PROGRAM, "server", "--quiet", "--address", self.address,
                                f"{folder}/data"], f"{folder}/minio.log")
        # By default it asks its maker for updates, and opens a port for its console.
        self.process.environment = {
            "HOME": folder, "MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET,
            "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_CI_CD": "1", "MINIO_API_ODIRECT": "off", "MINIO_SCANNER_SPEED": "slowest",
            "MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{'A' * 43}=", "GOGC": "400"}
        self.process.launch()
        atexit.register(self.process.kill)
        self.process.wait_until(lambda: http_status(port, "/minio/health/cluster") == 200)
        session = boto3.session.Session(KEY, SECRET, region_name=REGION)
        self.client = session.client("s3", endpoint_url=self.uri, config=Config(
            parameter_validation=False, request_checksum_calculation="when_required"))
        # MinIO can panic if two requests bring its first session policies at the same time:
        # goccy/go-json, issue 495.
        session.client("sts", endpoint_url=self.uri).assume_role(
            RoleArn=ROLE, RoleSessionName="first", Policy=json.dumps(FIRST_POLICY))
        self._numbers = itertools.count(1)

    def new_bucket(self) -> str:
        """Its location."""
        name = f"bucket-{next(self._numbers)}"
        self.client.create_bucket(Bucket=name)
        return f"s3://{name}"

    def profile(self) -> dict[str, Any]:
        """For a warehouse whose clients get keys for one table."""
        return profile(self.uri)

    def environment(self) -> dict[str, str]:
        """For a program that has keys of its own."""
        return {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION,
                "AWS_ENDPOINT_URL": self.uri, "AWS_ALLOW_HTTP": "true"}

    def iceberg_properties(self) -> dict[str, str]:
        """For an Iceberg client that has keys of its own."""
        return {"s3.endpoint": self.uri, "s3.access-key-id": KEY, "s3.secret-access-key": SECRET,
                "s3.region": REGION, "s3.path-style-access": "true"}


@functools.cache
def _started() -> Server:
    # No client may look for keys at a cloud's metadata address, or fall back to Amazon's servers.
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", HTTPS_PROXY="http://127.0.0.1:9",
                      NO_PROXY="127.0.0.1,localhost")
    server: Server = runner.of_suite(Server)
    return server


def server() -> Server:
    """The first call starts it."""
    with _lock:
        return _started()
