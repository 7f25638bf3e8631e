# SPDX-License-Identifier: Apache-2.0
"""The files of a warehouse, in a folder or in MinIO, as a test looks at them behind tarn's back.

Each function takes a location in any spelling: /a, file:/a, file:///a, s3://b/a or s3a://b/a.
"""

import contextlib
import datetime
import io
import os
import pathlib
import re
import shutil
from typing import Any

import minio

Location = str | os.PathLike[str]


def path(location: Location) -> str:
    """The one spelling that these functions return: /a or s3://b/a."""
    text = re.sub(r"(?i)^s3[an]?://", "s3://", os.fspath(location))
    return text if is_s3(text) else "/" + re.sub(r"(?i)^file:", "", text).lstrip("/")


def url(location: Location) -> str:
    """The spelling of tarn: file:///a or s3://b/a."""
    return path(location) if is_s3(location) else f"file://{path(location)}"


def is_s3(location: Location) -> bool:
    return os.fspath(location).lower().startswith("s3")


def _object(location: Location) -> dict[str, str]:
    bucket, _, key = path(location).removeprefix("s3://").partition("/")
    return {"Bucket": bucket, "Key": key}


def _client() -> Any:
    return minio.server().client


def read(location: Location) -> bytes:
    if not is_s3(location):
        return pathlib.Path(path(location)).read_bytes()
    try:
        return bytes(_client().get_object(**_object(location))["Body"].read())
    except _client().exceptions.NoSuchKey:
        raise FileNotFoundError(location) from None


def opened(location: Location) -> io.BytesIO:
    """For readers such as PyArrow's."""
    return io.BytesIO(read(location))


def write(location: Location, content: bytes | str, modified_s: float | None = None) -> str:
    """Makes or replaces a file in one step. Returns its path."""
    content = content.encode() if isinstance(content, str) else content
    if not is_s3(location):
        file = pathlib.Path(path(location))
        file.parent.mkdir(parents=True, exist_ok=True)
        unfinished = file.with_name(".tarn-test-unfinished")
        unfinished.write_bytes(content)
        if modified_s is not None:
            os.utime(unfinished, (modified_s, modified_s))
        unfinished.rename(file)
    elif modified_s is None:
        _client().put_object(**_object(location), Body=content)
    else:  # MinIO lets a replica bring the time of its source
        def add_time(request: Any, **_: Any) -> None:
            request.headers["X-Minio-Source-Mtime"] = datetime.datetime.fromtimestamp(
                modified_s, datetime.UTC).isoformat()
        _client().meta.events.register("before-sign.s3.PutObject", add_time)
        try:
            _client().put_object(**_object(location), Body=content)
        finally:
            _client().meta.events.unregister("before-sign.s3.PutObject", add_time)
    return path(location)


def write_parquet(location: Location, rows: Any, **options: Any) -> str:
    import pyarrow.parquet
    pyarrow.parquet.write_table(rows, content := io.BytesIO(), **options)
    return write(location, content.getvalue())


def age(location: Location, modified_s: float = 1) -> None:
    """Makes a file old."""
    if is_s3(location):
        write(location, read(location), modified_s)
    else:
        os.utime(path(location), (modified_s, modified_s))


def truncate(location: Location, size_bytes: int) -> None:
    write(location, read(location)[:size_bytes])


def cut_after_avro_header(location: Location) -> bytes:
    """Leaves a valid Avro file without records, and returns the whole file."""
    whole = read(location)
    write(location, whole[:whole.index(whole[-16:]) + 16])
    return whole


def size(location: Location) -> int:
    if not is_s3(location):
        return os.path.getsize(path(location))
    try:
        return int(_client().head_object(**_object(location))["ContentLength"])
    except _client().exceptions.ClientError as error:
        if error.response["Error"]["Code"] == "404":
            raise FileNotFoundError(location) from None
        raise


def exists(location: Location) -> bool:
    """Whether it is a file or a folder. On S3 a folder exists while it has files."""
    if not is_s3(location):
        return os.path.exists(path(location))
    with contextlib.suppress(FileNotFoundError):
        return size(location) >= 0
    return bool(below(location))


def below(folder: Location) -> dict[str, int]:
    """The paths and sizes of the files at any depth. A node may delete some meanwhile."""
    found: dict[str, int] = {}
    if is_s3(folder):
        bucket, key = _object(folder).values()
        for page in _client().get_paginator("list_objects_v2").paginate(
                Bucket=bucket, Prefix=f"{key.rstrip('/')}/".lstrip("/")):
            found |= {f"s3://{bucket}/{each['Key']}": each["Size"]
                      for each in page.get("Contents", []) if not each["Key"].endswith("/")}
        return found
    for top, _, names in os.walk(path(folder)):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                found[f"{top}/{name}"] = os.lstat(f"{top}/{name}").st_size
    return found


def matching(pattern: str) -> list[str]:
    """Sorted. `*` stands for a part of a name, and `**/` for any number of folders."""
    pattern = path(pattern)
    wanted = re.escape(pattern).replace(r"\*\*/", "(?:[^/]+/)*").replace(r"\*", "[^/]*")
    return sorted(each for each in below(pattern.split("*")[0].rpartition("/")[0])
                  if re.fullmatch(wanted, each))


def remove(location: Location) -> None:
    if not is_s3(location):
        os.remove(path(location))
    else:
        size(location)  # S3 does not tell whether there was a file
        _client().delete_object(**_object(location))


def remove_all(folder: Location) -> None:
    if not is_s3(folder):
        shutil.rmtree(path(folder))
    for each in below(folder):
        _client().delete_object(**_object(each))


def move(source: Location, target: Location) -> None:
    write(target, read(source))
    remove(source)


def copy_all(source: Location, target: Location) -> None:
    for each in below(source):
        write(path(target) + each.removeprefix(path(source)), read(each))
