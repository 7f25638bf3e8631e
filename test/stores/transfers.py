#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Copies of objects within one MinIO and between two, also over a wire that damages and breaks."""

import contextlib
import json
import os
import pathlib
import random
import socket
import socketserver
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import minio
import node as nodes
import runner

CHECK = pathlib.Path(nodes.TARN).parent / "test/stores/transfer-check"
MIB = 1 << 20
DATA = random.Random(1).randbytes(17 * MIB)
# The sizes of the parts in which each source is uploaded; a number: with one request.
SOURCES = {"small é+&": 100_000, "large": 9 * MIB, "one part": [100_000],
           "equal parts": [5 * MIB, 5 * MIB, 7], "unequal parts": [5 * MIB, 6 * MIB, 5 * MIB, 9]}


def bytes_of(name):
    """What a source has."""
    sizes = SOURCES[name]
    return DATA[:sizes if isinstance(sizes, int) else sum(sizes)]


class Wire(socketserver.ThreadingTCPServer):
    """In front of a server: harms a connection after 50,000 bytes in one direction."""

    daemon_threads = True

    def __init__(self, server, is_download, is_cut, times):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.target = ("127.0.0.1", int(server.address.split(":")[1]))
        self.is_download, self.is_cut, self.times = is_download, is_cut, times
        self.uri = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def finish_request(self, request, client_address):
        with socket.create_connection(self.target) as far:
            back = threading.Thread(target=self.pump, args=(far, request, self.is_download))
            back.start()
            self.pump(request, far, not self.is_download)
            back.join()

    def pump(self, source, sink, is_harmful):
        """Until either side ends."""
        left = 50_000
        with contextlib.suppress(OSError):
            while piece := bytearray(source.recv(MIB)):
                if is_harmful and self.times > 0 and 0 <= left < len(piece):
                    self.times -= 1
                    if self.is_cut:
                        break
                    piece[left] ^= 1
                left -= len(piece)
                sink.sendall(piece)
        for each in source, sink:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Transfers:
    """The sources are in the first server. Each method without an underscore is a test."""

    def __init__(self):
        self.near, self.far = minio.Server(), minio.Server()
        self.source = self.near.new_bucket()
        for name, sizes in SOURCES.items():
            self._upload(name, sizes)

    def _upload(self, name, sizes):
        client, where = self.near.client, {"Bucket": self.source[5:], "Key": f"t/{name}"}
        if isinstance(sizes, int):
            client.put_object(Body=DATA[:sizes], Tagging="expires=soon", **where)
            return
        where["UploadId"] = client.create_multipart_upload(**where)["UploadId"]
        parts = [{"PartNumber": at + 1, "ETag": client.upload_part(
            PartNumber=at + 1, Body=DATA[sum(sizes[:at]):][:size], **where)["ETag"]}
            for at, size in enumerate(sizes)]
        client.complete_multipart_upload(MultipartUpload={"Parts": parts}, **where)

    def _copy(self, name, server, *flags, bucket=None, size=None, **variables):
        """What the program says. The target has the right bytes, or after a failure nothing."""
        bucket, wanted = bucket or server.new_bucket(), bytes_of(name)
        done = subprocess.run(
            [CHECK, f"{self.source}/t", f"{bucket}/u", name, str(size or len(wanted)), *flags],
            env={"AWS_EC2_METADATA_DISABLED": "true", **self.near.environment(),
                 **{f"TO_{key}": value for key, value in server.environment().items()},
                 **variables}, stdout=subprocess.PIPE, text=True, timeout=120, check=False)
        if done.returncode == 0:
            copy = server.client.get_object(Bucket=bucket[5:], Key=f"u/{name}")
            assert copy["Body"].read() == wanted, name
            assert not copy.get("TagCount"), "the copy has the tags of its source"
        else:
            assert server.client.list_objects_v2(Bucket=bucket[5:])["KeyCount"] == 0, done.stdout
        return done.stdout.strip()

    def one_server_copies_by_itself_and_two_do_not(self):
        for name in SOURCES:
            assert self._copy(name, self.near) == "by the store"
            assert self._copy(name, self.far, "read-back") == "streamed"

    def a_source_of_another_size_is_not_copied(self):
        for name in "small é+&", "large":
            for size in len(bytes_of(name)) - 1, len(bytes_of(name)) + 1:
                assert "should have" in self._copy(name, self.far, size=size)

    def keys_that_cannot_read_the_source_stream(self):
        import boto3
        bucket = self.near.new_bucket()
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": ["s3:*"], "Resource": f"arn:aws:s3:::{bucket[5:]}/*"}]}
        keys = boto3.session.Session(minio.KEY, minio.SECRET, region_name=minio.REGION).client(
            "sts", endpoint_url=self.near.uri).assume_role(
            RoleArn=minio.ROLE, RoleSessionName="copy", Policy=json.dumps(policy))["Credentials"]
        assert self._copy("large", self.near, bucket=bucket,
                          TO_AWS_ACCESS_KEY_ID=keys["AccessKeyId"],
                          TO_AWS_SECRET_ACCESS_KEY=keys["SecretAccessKey"],
                          TO_AWS_SESSION_TOKEN=keys["SessionToken"]) == "refused"

    def a_damaged_download_is_repeated(self):
        for name in SOURCES:
            with Wire(self.near, is_download=True, is_cut=False, times=1) as wire:
                assert self._copy(name, self.far, AWS_ENDPOINT_URL=wire.uri) == "streamed"
                assert wire.times == 0

    def a_damaged_upload_is_repeated(self):
        for name in "small é+&", "large":
            with Wire(self.far, is_download=False, is_cut=False, times=1) as wire:
                assert self._copy(name, self.far, TO_AWS_ENDPOINT_URL=wire.uri) == "streamed"
                assert wire.times == 0

    def a_cut_connection_is_made_again(self):
        for server, variable in (self.near, "AWS_ENDPOINT_URL"), (self.far, "TO_AWS_ENDPOINT_URL"):
            with Wire(server, is_download=server is self.near, is_cut=True, times=2) as wire:
                assert self._copy("large", self.far, **{variable: wire.uri}) == "streamed"
                assert wire.times == 0


def check(report):
    """Runs all tests."""
    if not minio.PROGRAM.exists():
        report.skip("minio", "there is no MinIO; ./dev setup production installs it")
        return
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    transfers = Transfers()
    report.run_all({f"minio: {name.replace('_', ' ')}": getattr(transfers, name)
                    for name in vars(Transfers) if not name.startswith("_")})


if __name__ == "__main__":
    check(alone := runner.Report())
    sys.exit(alone.end())
