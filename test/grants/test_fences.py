# SPDX-License-Identifier: Apache-2.0
"""The fence of a lock needs `read` on the lock's keys."""

from harness import assert_error, uuid7
from lab import MANAGE, ORDERS, Client, Lab, change, on, properties
from test_engines import Etcd, keys

CHANGE = properties({"a": "b"})


def test_a_fence_needs_read_on_its_lock(lab: Lab) -> None:
    admin = lab.shop()
    etl = admin.user("etl", "alter", on("namespace", "shop"))
    assert Etcd(lab).code("Put", {"key": b"etl/1"}, ("token", admin.token)) == "OK"
    held = {"Tarn-Fence": "etl:2"}
    last = admin.ok("GET", MANAGE + "/audit?after=0&pageSize=1")["last"]
    for fence in ("etl:2", "etl:3"):  # the answer does not tell who holds
        etl.lacks("read", "POST", ORDERS, CHANGE, {"Tarn-Fence": fence})
    assert [record["outcome"] for record in admin.audit(last)] == ["denied"] * 2
    admin.grant("etl", "read", keys("etl/"))
    once = held | {"Idempotency-Key": uuid7()}
    etl.ok("POST", ORDERS, CHANGE, once)
    Client(etl.port, f"{etl.token}~tarn-fence:etl:2").ok("POST", ORDERS, CHANGE)
    assert_error(Client(etl.port, f"{etl.token}~tarn-fence:etl:3").send("POST", ORDERS, CHANGE),
                 403, "LockNotHeldException")
    Client(etl.port, "tarn-fence:etl:2").gets(401, "POST", ORDERS, CHANGE)
    both = Client(admin.port, f"{admin.token}~tarn-task:9:9~tarn-fence:etl:2")
    assert_error(both.send("POST", ORDERS, CHANGE), 404, text="task 9")
    admin.change(change("revoke", "etl", "read", keys("etl/")))
    etl.ok("POST", ORDERS, CHANGE, once)
    etl.lacks("read", "POST", ORDERS, CHANGE, held)
