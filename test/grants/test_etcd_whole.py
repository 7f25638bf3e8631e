# SPDX-License-Identifier: Apache-2.0
"""Snapshots and imports of etcd's keys under access control."""

from gateway import DENIED, Gateway, keys
from lab import Lab, change


def test_snapshots_and_imports_need_all_keys(lab: Lab) -> None:
    admin = lab.serve()
    users = {name: Gateway(admin.port, admin.user(name, privilege, keys(prefix)).token)
             for name, privilege, prefix in (("part", "write", "/app/"), ("barred", "write", ""),
                                             ("reader", "read", ""), ("writer", "write", ""))}
    admin.change(change("forbid", "barred", "read", keys("/closed/")))
    users["nobody"] = Gateway(admin.port)
    for path, message, allowed in (("maintenance/snapshot", {}, {"reader", "writer"}),
                                   ("tarn/import", {"id": 1, "revision": 1}, {"writer"})):
        for name, user in users.items():
            error = user.error(path, **message)
            assert (error == "") == (name in allowed), (path, name, error)
            assert name == "nobody" or error in ("", DENIED), (path, name, error)
