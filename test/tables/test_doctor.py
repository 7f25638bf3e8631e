# SPDX-License-Identifier: Apache-2.0
"""What tarn doctor says about the protection of a warehouse's files."""

import json
import os
import subprocess

import minio
import runner
from both import start
from node import TARN


def doctor(variables, *flags):
    done = subprocess.run(
        [TARN, "doctor", "--json", "--data", runner.scratch("tarn-doctor-"), "--listen",
         "127.0.0.1:0", "--admin", "127.0.0.1:0", *flags], capture_output=True, text=True,
        check=False, env=variables | {"TARN_DUCKDB": "/missing"})
    assert done.returncode == 0, done.stdout + done.stderr
    return {each["check"]: f"{each['grade']} {each['seen']}; {each['fix']}"
            for each in json.loads(done.stdout)}


def test_before_the_first_start():
    said = doctor(dict(os.environ))
    assert said["bypass lake"].startswith("INFO clients can bypass tarn: they write to the"), said
    assert said["versions lake"].startswith("INFO a folder keeps no versions"), said

    store = minio.server()
    bucket = store.new_bucket()
    for state, words in ((None, "INFO the bucket keeps no versions, so"),
                         ("Enabled", "PASS the bucket keeps old versions"),
                         ("Suspended", "INFO the bucket keeps no versions: its versioning is")):
        if state:
            store.client.put_bucket_versioning(Bucket=bucket.removeprefix("s3://"),
                                               VersioningConfiguration={"Status": state})
        said = doctor(os.environ | store.environment(), "--warehouse", f"lake={bucket}/lake")
        assert said["versions lake"].startswith(words), said
        assert "they bring their own keys" in said["bypass lake"], said


def test_a_running_node_tells_of_its_stored_profiles():
    with start(is_production=True) as lake:
        lake.new_warehouse("own", credentials="none")
        lake.new_warehouse("static", credentials="static")
        said = doctor(lake.admin.variables())
        assert said["bypass lake"].startswith("PASS clients get no right to delete"), said
        assert "they bring their own keys" in said["bypass own"], said
        assert "they get the warehouse's own keys" in said["bypass static"], said
        assert said["versions lake"].startswith("INFO the bucket keeps no versions"), said

        stranger = lake.user("stranger")
        lake.admin.tarn("grant", "describe", "on", "warehouse", "lake", "to", "stranger")
        assert "a token of the warehouse's owner" in doctor(stranger.variables())["bypass lake"]
        assert "could not ask" in doctor(lake.changed(token="wrong").variables())["safeguards"]
