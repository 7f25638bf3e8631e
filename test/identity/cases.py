# SPDX-License-Identifier: Apache-2.0
"""The cases. Each has a node of its own; those of WITH_EACH_PROVIDER share a provider."""

import json
import re
import signal
import time
from collections.abc import Callable
from typing import Any

import pyarrow as pa
from pyiceberg.exceptions import ForbiddenError

import apiserver
import browser
import kubernetes
from providers import BRIEF_S, PERSON, SECRET, OidcProvider, Provider
from guarded import TIMEOUT_S, Guarded, assert_error, engines, nodes

ROW = pa.table({"id": [1]})
APP_KEYS = {"type": "keys", "prefix": "/app/"}


def outlive_tokens() -> None:
    """Waits until every token of `brief` and of PERSON that exists now has expired."""
    time.sleep(BRIEF_S + 1)


def start_own_provider(guarded: Guarded) -> Provider:
    """A provider that the case may stop."""
    provider = OidcProvider(guarded.folder)
    guarded.at_end.callback(provider.stop)
    provider.start()
    return provider


def with_credential(guarded: Guarded, provider: Provider, client: str) -> Any:
    """A PyIceberg catalog that logs in by the property `credential`."""
    return guarded.catalog(credential=f"{client}:{SECRET}",
                           **{"oauth2-server-uri": provider.token_endpoint})


def append_across_expiry(guarded: Guarded, provider: Provider, connect: Callable[[], Any]) -> None:
    """One PyIceberg catalog writes before and after the end of its token."""
    guarded.serve(provider.setting())
    guarded.grant(provider.group("engineers"), "create")
    table = connect().create_table("shop.orders", ROW.schema)
    table.append(ROW)
    outlive_tokens()
    table.append(ROW)
    assert table.refresh().scan().to_arrow().num_rows == 2


# --- with each provider ---

def groups_decide_what_pyiceberg_may_do(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    guarded.grant(provider.group("engineers"), "create")
    with_credential(guarded, provider, "etl").create_table("shop.orders", ROW.schema).append(ROW)
    assert not guarded.sees_shop(provider.token("report"))
    guarded.grant(provider.group("analysts"), "read")
    table = with_credential(guarded, provider, "report").load_table("shop.orders")
    assert table.scan().to_arrow().num_rows == 1
    try:
        table.append(ROW)
    except ForbiddenError:
        return
    raise AssertionError("a reader has appended")


def pyiceberg_with_oauth2_outlives_its_token(guarded: Guarded, provider: Provider) -> None:
    oauth2 = {"client_id": "brief", "client_secret": SECRET, "token_url": provider.token_endpoint}
    append_across_expiry(guarded, provider,
                         lambda: guarded.catalog(auth={"type": "oauth2", "oauth2": oauth2}))


def duckdb_outlives_its_token(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    guarded.grant(provider.group("engineers"), "create")
    with engines.duckdb_with() as connection:
        connection.execute(
            f"CREATE SECRET corp (TYPE iceberg, CLIENT_ID 'brief', CLIENT_SECRET '{SECRET}', "
            f"OAUTH2_SERVER_URI '{provider.token_endpoint}', OAUTH2_SCOPE 'catalog')")
        connection.execute(
            f"ATTACH 'lake' AS lake (TYPE iceberg, ENDPOINT '{guarded.node.uri}', SECRET corp)")
        connection.execute("CREATE TABLE lake.shop.orders (id BIGINT)")
        connection.execute("INSERT INTO lake.shop.orders VALUES (1)")
        outlive_tokens()
        connection.execute("INSERT INTO lake.shop.orders VALUES (2)")
        assert connection.execute("SELECT sum(id) FROM lake.shop.orders").fetchall() == [(3,)]


def etcdctl_has_the_rights_of_its_groups(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    guarded.grant(provider.group("engineers"), "write", on=APP_KEYS)
    guarded.grant(provider.group("analysts"), "read", on=APP_KEYS)
    etl, report = provider.token("etl"), provider.token("report")
    assert guarded.etcdctl(etl, "put /app/a 1") == "OK\n"  # this login fetches the keys
    assert guarded.etcdctl(report, "get /app/a") == "/app/a\n1\n"
    assert "permission denied" in guarded.etcdctl(report, "put /app/a 2")
    assert "permission denied" in guarded.etcdctl(etl, "put /other/a 2")
    other_signature = f"{etl.rpartition('.')[0]}.{report.rpartition('.')[2]}"
    for wrong in (provider.token("mail"), other_signature, "a.b.c"):
        assert "authentication failed" in guarded.etcdctl(wrong, "get /app/a")
    guarded.command("auth", "off", "--token", guarded.administrator)
    assert guarded.etcdctl(report, "put /app/a 2") == "OK\n"


def etcdctl_needs_a_new_token_after_the_expiry(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    guarded.grant(provider.group("engineers"), "write", on=APP_KEYS)
    token = provider.token("brief")
    waiting = guarded.start_etcdctl(token, "txn --interactive")
    assert waiting.stdout is not None
    assert waiting.stdout.readline() == "compares:\n"  # it has logged in
    outlive_tokens()
    _, errors = waiting.communicate("\nput /app/a late\n\n\n", TIMEOUT_S)
    assert waiting.returncode != 0 and "invalid auth token" in errors, errors
    assert "authentication failed" in guarded.etcdctl(token, "get /app/a")
    assert guarded.etcdctl(provider.token("brief"), "put /app/b 1") == "OK\n"
    assert guarded.etcdctl(provider.token("etl"), "get /app/ --prefix") == "/app/b\n1\n"


def an_expired_token_gets_401(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    token = provider.token("brief")
    assert guarded.whoami(token)["proof"] == "oidc"
    outlive_tokens()
    assert_error(guarded.send(token, "/v1/config"), 401, "expired")


def a_token_for_another_audience_gets_401(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    token = provider.token("mail")
    answer = guarded.send(token, "/v1/config")
    assert_error(answer, 401, "audience")
    assert token.split(".")[2] not in answer.text + nodes.tail(guarded.node.log, 1000)


def two_issuers_have_their_own_subjects(guarded: Guarded, provider: Provider) -> None:
    other = start_own_provider(guarded)
    guarded.serve(provider.setting("corp"), other.setting("lab"))
    corp, lab = provider.token("etl"), other.token("etl")
    assert guarded.whoami(corp)["user"].startswith("user:corp~")
    assert guarded.whoami(lab)["user"] == "user:lab~etl"
    guarded.grant(provider.group("engineers", "corp"), "read")
    assert guarded.sees_shop(corp) and not guarded.sees_shop(lab)
    guarded.grant(other.group("engineers", "lab"), "read")
    assert guarded.sees_shop(lab)


def the_users_of_an_issuer_belong_to_its_tenant(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting("acme/corp"))
    etl, report = provider.token("etl"), provider.token("report")
    engineers = provider.group("engineers", "acme/corp")

    def run(token: str, line: str, exit_code: int = 0) -> str:
        return guarded.command(*line.split(), "--token", token, exit_code=exit_code)

    assert_error(guarded.ask_whoami(etl), 401, "tenant")
    run(guarded.administrator, "tenant create acme")
    assert guarded.whoami(etl)["user"].startswith("user:acme/corp~")
    guarded.grant(engineers, "read")
    guarded.grant("everyone", "read")
    assert not guarded.sees_shop(etl)  # the warehouse is outside the tenant
    run(guarded.administrator, "tenant add acme lake")
    run(guarded.administrator, "revoke read on namespace shop from everyone")
    assert guarded.sees_shop(etl) and not guarded.sees_shop(report)

    run(guarded.administrator, f"grant own on tenant acme to {engineers}")
    run(etl, "role create acme/readers")
    run(etl, f"role add acme/readers {provider.group('analysts', 'acme/corp')}")
    run(etl, "grant read on namespace shop to role:acme/readers")
    assert guarded.sees_shop(report)
    run(etl, "role add acme/readers group:shared~a/b --as-written")
    run(etl, "role add acme/readers group:other/corp~analysts", exit_code=5)
    run(etl, f"token create {guarded.whoami(report)['user']}", exit_code=1)

    run(guarded.administrator, "tenant release lake")
    run(guarded.administrator, "tenant drop acme --yes")
    assert_error(guarded.ask_whoami(etl), 401, "dropped")


def tarn_login_outlives_its_token(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting())
    guarded.grant(provider.group(PERSON.group), "read")
    login = guarded.start_command("login", "--issuer", "corp")
    assert login.stderr is not None
    line = login.stderr.readline()
    url = re.search(re.escape(provider.issuer) + r"\S+", line)
    assert url is not None, line
    # Keycloak 26.7 answers 500 to a poll in the middle of the confirmation, and drops the code.
    nodes.pause_all([login])
    browser.confirm(url[0], PERSON.name, SECRET)
    login.send_signal(signal.SIGCONT)
    assert login.wait(TIMEOUT_S) == 0, login.stderr.read()
    before = json.loads(guarded.command("whoami", "-o", "json"))
    assert provider.group(PERSON.group) in before["subjects"], before
    outlive_tokens()
    assert "shop" in guarded.command("ns", "ls")
    after = json.loads(guarded.command("whoami", "-o", "json"))
    assert after["user"] == before["user"] and after["expires"] > before["expires"], after


WITH_EACH_PROVIDER: list[Callable[[Guarded, Provider], None]] = [
    tarn_login_outlives_its_token,
    pyiceberg_with_oauth2_outlives_its_token,
    duckdb_outlives_its_token,
    etcdctl_needs_a_new_token_after_the_expiry,
    an_expired_token_gets_401,
    etcdctl_has_the_rights_of_its_groups,
    groups_decide_what_pyiceberg_may_do,
    a_token_for_another_audience_gets_401,
    two_issuers_have_their_own_subjects,
    the_users_of_an_issuer_belong_to_its_tenant,
]


# --- with Keycloak ---

def pyiceberg_with_credential_outlives_its_token(guarded: Guarded, provider: Provider) -> None:
    """PyIceberg sends its old token along with its secret, which oidc-provider refuses."""
    append_across_expiry(guarded, provider, lambda: with_credential(guarded, provider, "brief"))


def other_claims_name_the_user_and_the_groups(guarded: Guarded, provider: Provider) -> None:
    guarded.serve(provider.setting()
                  + ",subject-claim=preferred_username,groups-claim=realm_access.roles")
    found = guarded.whoami(provider.token("etl"))
    assert found["user"] == "user:corp~service-account-etl", found
    assert "group:corp~engineers" in found["subjects"], found


WITH_KEYCLOAK: list[Callable[[Guarded, Provider], None]] = [
    pyiceberg_with_credential_outlives_its_token,
    other_claims_name_the_user_and_the_groups,
]


# --- without a shared provider ---

def kept_keys_serve_while_the_provider_is_down(guarded: Guarded) -> None:
    provider = start_own_provider(guarded)
    guarded.serve(provider.setting())
    seen, unseen = provider.token("etl"), provider.token("report")
    guarded.whoami(seen)
    provider.stop()
    assert guarded.whoami(unseen)["user"] == "user:corp~report"
    guarded.node.stop()  # the keys are only in its memory
    guarded.node.start()
    assert_error(guarded.send(seen, "/v1/config"), 503, "could not fetch the keys")
    assert "could not fetch the keys" in guarded.etcdctl(seen, "get /app/a")
    assert guarded.sees_shop(guarded.administrator)
    provider.start()
    time.sleep(2)  # the pause after a failed fetch
    guarded.whoami(provider.token("etl"))


def a_new_key_replaces_the_old_one(guarded: Guarded) -> None:
    provider = start_own_provider(guarded)
    guarded.serve(provider.setting())
    old = provider.token("etl")
    guarded.whoami(old)
    provider.stop()
    provider.start()
    guarded.whoami(provider.token("etl"))
    assert_error(guarded.ask_whoami(old), 401, "no usable key")


def start_cluster(guarded: Guarded) -> kubernetes.Cluster:
    """The mock for Kubernetes."""
    cluster = kubernetes.Cluster(guarded.folder)
    guarded.at_end.callback(cluster.stop)
    return cluster


def kubernetes_with_keys_in_a_file(guarded: Guarded) -> None:
    cluster = start_cluster(guarded)
    keys = guarded.folder / "jwks.json"
    keys.write_text(json.dumps(cluster.keys))
    guarded.serve(f"k8s={cluster.issuer},audience=tarn,jwks={keys},"
                  "groups-claim=kubernetes.io.namespace")
    guarded.grant("user:k8s~system:serviceaccount:jobs:etl", "read")
    guarded.grant("group:k8s~reports", "read")
    assert guarded.sees_shop(cluster.token("jobs", "etl"))
    assert not guarded.sees_shop(cluster.token("jobs", "default"))
    assert guarded.sees_shop(cluster.token("reports", "default"))
    assert_error(guarded.ask_whoami(cluster.token("jobs", "etl", cluster.issuer)), 401, "audience")
    assert cluster.paths == []


def kubernetes_with_keys_from_the_api_server(guarded: Guarded) -> None:
    cluster = start_cluster(guarded)
    reader = guarded.folder / "token"
    reader.write_text(kubernetes.READER)
    guarded.serve(f"k8s={cluster.issuer},audience=tarn,ca={cluster.ca_file},token-file={reader}")
    assert guarded.whoami(cluster.token("jobs", "etl"))["user"] == \
        "user:k8s~system:serviceaccount:jobs:etl"


def an_unknown_authority_gets_no_request(guarded: Guarded) -> None:
    cluster = start_cluster(guarded)
    guarded.serve(f"k8s={cluster.issuer},audience=tarn")
    assert_error(guarded.ask_whoami(cluster.token("jobs", "etl")), 503, "could not fetch the keys")
    assert cluster.paths == []
    guarded.wait_for_log("certificate")


ALONE: list[Callable[[Guarded], None]] = [
    kept_keys_serve_while_the_provider_is_down,
    a_new_key_replaces_the_old_one,
    kubernetes_with_keys_in_a_file,
    kubernetes_with_keys_from_the_api_server,
    an_unknown_authority_gets_no_request,
]


# --- with a real API server of Kubernetes ---

def service_accounts_of_a_real_kubernetes(guarded: Guarded) -> None:
    """One case for all ways to get the keys, because the server is slow to start."""
    cluster = apiserver.ApiServer(guarded.folder, guarded.at_end)
    for namespace, account in (("jobs", "etl"), ("reports", "daily"), ("lake", "tarn")):
        cluster.add_pod(namespace, account)
    etl, daily = cluster.token("jobs", "etl"), cluster.token("reports", "daily")
    own = cluster.token("lake", "tarn", cluster.issuer)  # what each pod has by default
    reader, keys = guarded.folder / "token", guarded.folder / "jwks.json"
    reader.write_text(own)
    keys.write_text(cluster.send("/openid/v1/jwks").text)
    setting = f"k8s={cluster.issuer},audience=tarn,groups-claim=kubernetes.io.namespace"

    guarded.serve(f"{setting},ca={cluster.ca_file}")
    assert_error(guarded.ask_whoami(etl), 503, "could not fetch the keys")
    guarded.wait_for_log("status 403")
    guarded.grant("user:k8s~system:serviceaccount:jobs:etl", "read")
    guarded.grant("group:k8s~reports", "write", on=APP_KEYS)
    inside = f"ca={cluster.ca_file},token-file={reader}"
    for options in (inside, f"{inside},jwks={cluster.issuer}/openid/v1/jwks", f"jwks={keys}"):
        guarded.node.stop()
        guarded.node.extra = ["--oidc", f"{setting},{options}"]
        guarded.node.start()
        assert guarded.sees_shop(etl) and not guarded.sees_shop(daily)
        assert guarded.etcdctl(daily, "put /app/a 1") == "OK\n"
        assert "permission denied" in guarded.etcdctl(etl, "put /app/a 1")
        assert_error(guarded.ask_whoami(own), 401, "audience")


WITH_KUBERNETES: list[Callable[[Guarded], None]] = [service_accounts_of_a_real_kubernetes]
