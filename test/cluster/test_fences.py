# SPDX-License-Identifier: Apache-2.0
"""The fence of a lock, sent to a node that does not lead."""

import json

from harness import Group, expect, key, make_namespace, make_table, write
from test_etcd import etcdctl

TABLE = "/v1/lake/namespaces/demo/tables/t"
DEMAND = {"updates": [{"action": "set-properties", "updates": {"commit.fence.lock": "etl"}}]}
CHANGE = {"updates": [{"action": "set-properties", "updates": {"a": "b"}}]}


def test_through_a_follower(group: Group) -> None:
    group.three()
    follower, other = group.followers()
    make_namespace(follower)
    make_table(follower, "t")

    def gets(wanted: int, path: str, body: object, headers: dict[str, str]) -> None:
        code, answer = write(follower, path, body, headers)
        expect(code == wanted, f"{path} with {headers}: {code} {answer}")

    gets(200, TABLE, DEMAND, key())
    revision = json.loads(etcdctl(other, "put", "etl/1", "", "-w", "json"))["header"]["revision"]
    header = {"Tarn-Fence": f"etl:{revision}"}
    token = {"Authorization": f"Bearer tarn-fence:etl/1@{revision}"}
    first = key() | header
    gets(403, TABLE, CHANGE, key())
    gets(200, TABLE, CHANGE, first)
    gets(200, TABLE, CHANGE, key() | token)
    etcdctl(other, "del", "etl/1")
    gets(200, TABLE, CHANGE, first)
    gets(403, TABLE, CHANGE, key() | header)
    gets(403, TABLE, CHANGE, key() | token)
    gets(403, "/management/v1/tasks", {"kind": "x"}, header)
