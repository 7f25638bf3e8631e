# SPDX-License-Identifier: Apache-2.0
"""Who may copy and move, and who may read the result."""

import files
from both import rows
from copies import fresh, pair, with_whole_keys
from lake import refused


def grant(lake, verb, privileges, kind, name, user):
    lake.admin.tarn(verb, privileges, "on", kind, name, "to", user)


def test_a_copy_needs_privileges_on_both_sides():
    source, target = pair()
    source.filled("t", [1])
    user = source.user("copier")
    grant(source, "grant", "maintain,read", "table", "ns.t", "copier")
    grant(target, "grant", "describe", "namespace", "ns", "copier")
    with refused("create"):
        user.copy("t", target)
    grant(target, "grant", "create", "namespace", "ns", "copier")
    with refused("drop"):
        user.move("t", target)
    with refused("locate"):
        user.copy("t", target, "--location", f"{target.root}/apart")
    user.copy("t", target)
    assert target.changed(token=user.token).ids("t") == [1]
    grant(target, "forbid", "write", "table", "ns.t", "copier")
    with refused("write"):
        user.copy("t", target)


def test_grants_and_forbids_move_with_the_table():
    source, target = pair()
    source.filled("t", [1])
    reader, barred = source.user("reader"), source.user("barred")
    grant(source, "grant", "read", "table", "ns.t", "reader")
    grant(source, "forbid", "read", "table", "ns.t", "barred")
    grant(target, "grant", "read", "namespace", "ns", "barred")
    source.move("t", target)
    assert target.changed(token=reader.token).ids("t") == [1]
    assert "storage-credentials" not in barred.send(
        "GET", f"/v1/{target.warehouse}/namespaces/ns/tables/t", None,
        {"X-Iceberg-Access-Delegation": "vended-credentials"}).json()


def test_a_copy_does_not_bring_the_files_of_another_table():
    source, target = with_whole_keys(), fresh()
    secret = source.filled("secret", [42])
    with source.filled("t").transaction() as change, \
            change.update_snapshot().fast_append() as append:
        append.append_data_file(next(iter(secret.scan().plan_files())).file)
    with refused("may belong to somebody else"):
        source.copy("t", target)
    with refused("own"):
        source.copy("t", target, "--outside-files")
    assert not files.below(f"{target.root}/ns")
    source.admin.copy("t", target, "--outside-files")
    source.lose_files()
    assert target.ids("t") == [42]


def test_files_that_the_keys_of_the_table_do_not_open():
    source, target = pair()
    source.create("t", {"write.data.path": f"{source.root}/ns/t-data"})
    source.with_keys("t").append(rows(1))
    with refused("credentials of their own"):
        source.copy("t", target)
    worker = source.world.worker("--queue", "keyed", has_keys=True)
    source.task("copy-table", "t", "keyed", **{"to-warehouse": target.warehouse})
    worker.stop()
    source.lose_files()
    assert target.ids("t") == [1]


def test_nobody_takes_the_folder_of_an_unfinished_copy():
    source, target = pair()
    source.filled("t", [1], [2])
    files.remove(source.data_files("t")[0])
    folder = source.copy("t", target, "--dry-run")["location"]
    with refused("is missing"):
        source.copy("t", target)
    grant(target, "grant", "create", "namespace", "ns", "curious")
    curious = target.user("curious")
    with refused("is taken"):
        curious.catalog.create_table("ns.peek", rows().schema, location=folder)
