#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# What the command line does where it could do harm, or promise too much: other warehouses than the
# usual one, words that were mistyped, things that are not there, work that nobody takes.

set -u
# shellcheck source=test/support/suite_node.sh
. "$(dirname "$0")/../support/suite_node.sh"

admin_uri() { sed 's/.*"admin":"\([^"]*\)".*/\1/' "$folder/address"; }

# make_table WAREHOUSE NAMESPACE TABLE
make_table() {
    "$TARN" ns create "$2" --warehouse "$1" >/dev/null 2>&1
    "$PYTHON" - "$TARN_URI/v1/$1/namespaces/$2/tables" "$3" <<'PYTHON'
import json
import sys
import urllib.request

body = {"name": sys.argv[2], "schema": {"type": "struct", "fields": [
    {"id": 1, "name": "id", "type": "long", "required": False}]}}
urllib.request.urlopen(urllib.request.Request(
    sys.argv[1], json.dumps(body).encode(), {"Content-Type": "application/json"}))
PYTHON
}

# --- warehouses: "prod" is the default, "lake" is there too ---
start_node "$folder/data" --worker off --maintenance off --verify-metadata-files \
    --warehouse "prod=$folder/prod" --warehouse "lake=$folder/lake" --default-warehouse prod
check "a table of the default warehouse" 0 "" make_table prod shop orders
check "a table of the other one" 0 "" make_table lake old sales
check "protect" 0 "protected shop.orders" "$TARN" protect table shop.orders
check "protect, as JSON" 0 '"done": "protects"' "$TARN" protect table shop.orders -o json
check "it is protected" 4 "protected" "$TARN" table drop shop.orders --yes
check "protect no longer" 0 "ended the protection of" "$TARN" protect table shop.orders off
check "undrop" 0 "dropped" "$TARN" undrop list
check "webhook create" 0 '"secret"' "$TARN" webhook create hook https://example.com/x
check "webhook ls" 0 "hook" "$TARN" webhook list --warehouse prod
check "connect" 0 '"warehouse": "prod"' "$TARN" connect pyiceberg
check "connect without a node" 0 '"warehouse": "lake"' \
    "$TARN" connect pyiceberg --uri http://127.0.0.1:1
check "orphans, only looked for" 0 "would" "$TARN" table orphans shop.orders --dry-run
check "leaves no task" 1 "" sh -c "'$TARN' job tasks | grep remove-orphans | grep -v cancelled"
check "a task for the default warehouse" 0 "removed 0" "$TARN" table expire shop.orders
check "a task for the other one" 0 "removed 0" \
    env TARN_WAREHOUSE=lake "$TARN" table expire old.sales
check "and for no table that it does not have" 3 "not exist" \
    env TARN_WAREHOUSE=lake "$TARN" table expire shop.orders


# --- policies, and files that are being written ---
check "policy create" 0 "created policy" "$TARN" policy create shop.never snapshot-expiry \
    min-snapshots-to-keep=3 enable=false
check "switched off wherever that stands" 0 '\"enable\":false' "$TARN" policy get shop.never
check "policy create, neither on nor off" 2 "true or false" \
    "$TARN" policy create shop.other snapshot-expiry enable=no
check "policy attach, to nothing" 2 "usage" "$TARN" policy attach shop.never
check "policy attach, to all" 0 "attached" "$TARN" policy attach shop.never warehouse
check "policy detach" 0 "detached" "$TARN" policy detach shop.never warehouse
check "orphans, young ones" 2 "say --yes" "$TARN" table orphans shop.orders --older-than 0s
check "orphans, young ones, meant" 0 "removed" \
    "$TARN" table orphans shop.orders --older-than 0s --yes
check "orphans, only looked for" 0 "would remove" \
    "$TARN" table orphans shop.orders --older-than 0s --dry-run

# --- texts ---
check "cluster health, a node alone" 0 " healthy " \
    "$TARN" cluster health --admin-uri "$(admin_uri)"
check "no admin port" 6 "--admin-uri" "$TARN" cluster status --admin-uri http://127.0.0.1:1
check "protect, neither on nor off" 2 "'yes' is neither" "$TARN" protect table shop.orders yes
check "protect, no such kind" 2 "did you mean 'table'" "$TARN" protect tabel shop.orders
check "a warehouse is only named" 0 "--warehouse NAME  " "$TARN" help table ls
check "but a node's has a place" 0 "--warehouse NAME=LOCATION" "$TARN" help serve
check "webhook to http://" 2 "--allow-private" "$TARN" webhook create h http://127.0.0.1:1/
"$TARN" webhook create private https://127.0.0.1:1/ >/dev/null
"$TARN" ns create told >/dev/null
for _ in 1 2 3 4 5 6 7 8 9 10; do
    "$TARN" webhook list 2>&1 | grep -q "not allowed" && break
    sleep 0.5
done
check "a webhook to a private address" 0 "create it with --allow-private" "$TARN" webhook list
"$TARN" webhook delete private --yes >/dev/null
"$TARN" ns drop told --yes >/dev/null
check "a word of cron" 0 "defined" "$TARN" job create daily expire-snapshots --schedule @daily
check "doctor knows the variables" 0 "" sh -c "TARN_ADMIN_URI=x TARN_TO_TOKEN=x '$TARN' doctor \
    --data '$folder/new' --listen 127.0.0.1:0 --admin 127.0.0.1:0 >'$folder/doctor' &&
    ! grep TARN_ADMIN_URI '$folder/doctor'"

# --- what --dry-run promises ---
promises() { check "dry run: $*" "$wanted" "$said" "$TARN" "$@" --dry-run; }
wanted=0 said="would have"
promises ns create new
promises ns drop shop
promises ns set shop a=b
promises table drop shop.orders
promises table rename shop.orders sold
promises table register shop.more "$folder/prod/any.metadata.json"
promises policy attach shop.never warehouse
promises policy rm shop.never
promises warehouse update lake -p a=b
promises warehouse drop lake
promises protect table shop.orders
promises webhook pause hook
wanted=3 said="error:"
promises ns drop nosuch
promises ns set nosuch a=b
promises table drop shop.nosuch
promises table rename shop.nosuch sold
promises table register nosuch.x "$folder/prod/any.metadata.json"
promises policy attach shop.nosuch warehouse
promises policy rm shop.nosuch
promises warehouse update nosuch -p a=b
promises warehouse drop nosuch
promises protect table shop.nosuch
promises webhook pause nosuch
promises job rm nosuch
promises job run nosuch
promises job cancel 99999
promises cluster remove nosuch --admin-uri "$(admin_uri)"
wanted=4 said="already exists"
promises ns create shop
promises table register shop.orders "$folder/prod/any.metadata.json"

# --- jobs, and work that nobody takes ---
check "job create, a kind of the workers" 0 "defined" "$TARN" job create files compact
check "it is for them" 0 '"queue": "tables"' "$TARN" job get files
check "job create, a kind of the catalog" 0 "defined" "$TARN" job create history expire-snapshots
check "it is for the catalog" 0 '"queue": "catalog"' "$TARN" job get history
check "job create, there already" 4 "--overwrite" "$TARN" job create files compact
check "job create, replaced" 0 "replaced" "$TARN" job create files compact --overwrite
check "compact, no worker" 124 "no worker takes it; start \`tarn worker\`" \
    timeout 12 "$TARN" table compact shop.orders
check "compact, given up" 124 "is cancelled" \
    timeout -s INT 3 "$TARN" table compact shop.orders --dry-run
check "leaves nothing to be done" 1 "" \
    sh -c "'$TARN' job tasks | grep compact | grep -vE ' (cancelled|done) '"
check "job create, a kind that fails" 0 "defined" \
    "$TARN" job create fails expire-snapshots \
    --input '{"warehouse":"prod","namespace":["no"],"table":"no"}'
task=$("$TARN" job run fails --json | sed -n 's/.*"id": \([0-9]*\).*/\1/p')
check "a task that failed, by its number" 1 "tarn job retry $task" \
    timeout 60 "$TARN" job watch "$task"

# --- synonyms ---
check "list, for ls" 0 "orders" "$TARN" table list shop
check "ls, for list" 0 "prod" "$TARN" warehouse ls
check "delete, for rm" 0 "files" "$TARN" job delete files --yes
check "it is gone" 3 "" "$TARN" job get files
check "a synonym asks, too" 2 "--yes" "$TARN" table rm shop.orders
check "properties set" 0 "" "$TARN" table properties set shop.orders colour=red
check "properties ls" 0 "colour" "$TARN" table properties ls shop.orders
check "properties rm" 0 "removed" "$TARN" table properties rm shop.orders colour
check "advise" 0 "maintenance  " "$TARN" table advise shop.orders

# --- points in time, in the warehouse "lake" ---
export TARN_WAREHOUSE=lake
check "point create" 0 "created point good" "$TARN" point create good --keep 2d --comment mine
check "point create, a time without its unit" 2 "such as 12h" "$TARN" point create other --keep 2
check "point create, before the window" 1 "earliest" "$TARN" point create other --at 2h
check "point ls" 0 "mine" "$TARN" point ls
check "point keep" 0 '"expires-ms"' "$TARN" point keep good 3d -o json
check "point get" 0 '"comment": "mine"' "$TARN" point get good
check "point schedule" 0 "defined job points-lake-daily" "$TARN" point schedule daily --keep 1d
check "point schedule, there already" 4 "--overwrite" "$TARN" point schedule daily
check "point schedule, no such namespace" 3 "nope" "$TARN" point schedule other --namespace nope
check "the job of a schedule" 0 '"keep-seconds": 86400' "$TARN" job get points-lake-daily
check "diff, nothing" 0 "nothing differs" "$TARN" diff good
check "restore, nothing to confirm" 0 "changes nothing" "$TARN" restore --to good
"$TARN" table rename old.sales sold >/dev/null
make_table lake old extra
check "the past has the old name" 0 "old.sales" "$TARN" table ls old --warehouse lake@good
check "and a history" 0 "snapshot" "$TARN" table history old.sales --warehouse lake@good
check "but no points" 2 "say --warehouse lake" "$TARN" point ls --warehouse lake@good
check "and no tasks" 2 "say --warehouse lake" "$TARN" table expire old.sales --warehouse lake@good
check "connect to the past" 0 "ATTACH 'lake@good'" "$TARN" connect duckdb --warehouse lake@good
check "not through Hive's API" 2 "cannot read an earlier" \
    "$TARN" connect presto --warehouse lake@good
check "diff" 0 "name (from old.sales)" "$TARN" diff good
check "diff, two scopes" 2 "exclude each other" "$TARN" diff good --namespace old --table old.x
check "restore, to nowhere" 2 "needs --to" "$TARN" restore
check "restore, a long plan" 0 "and 1 more" "$TARN" restore --to good --dry-run --limit 1
check "restore asks" 2 "say --yes" "$TARN" restore --to good
check "and has changed nothing" 0 "old.sold" "$TARN" table ls old
check "restore" 0 "restored 2 objects" "$TARN" restore --to good --yes --warehouse lake
undo=$(sed -n 's/^to undo this: tarn //p' "$folder/said")
check "the name is back" 0 "" "$TARN" table get old.sales
check "the printed undo" 0 '"dry-run": false' env -u TARN_WAREHOUSE sh -c "'$TARN' $undo -y --json"
check "undoes it" 0 "old.extra" "$TARN" table ls old
check "point drop asks" 2 "say --yes" "$TARN" point drop good
check "point drop" 0 "dropped point good" "$TARN" point drop good --yes
check "the history window" 0 "changed" "$TARN" warehouse update lake --history-seconds 3600
check "is shown" 0 '"history-seconds": 3600' "$TARN" warehouse get lake
check "a warehouse without undrop" 0 "" "$TARN" warehouse create brief --undrop-seconds 0
export TARN_WAREHOUSE=brief
make_table brief old lost
sleep 0.1
before=$(date +%s%3N)
sleep 0.1
"$TARN" table drop old.lost --below-window --yes >/dev/null
make_table brief old kept
check "restore, a table is gone" 4 "say --partial" "$TARN" restore --to "$before" --yes
check "restore, in part" 7 "old.lost" "$TARN" restore --to "$before" --yes --partial
"$TARN" warehouse update brief --history-seconds 1 >/dev/null
make_table brief old pinned
"$TARN" point create pin >/dev/null
"$TARN" table drop old.pinned --yes >/dev/null
after_the_window() {
    for _ in $(seq 300); do
        "$TARN" undrop list | grep "kept by a point" && return
        sleep 0.1
    done
}
check "undrop list, after the history window" 0 "old.pinned" after_the_window
unset TARN_WAREHOUSE

# A server that answers the dry run, and then loses its answers.
restore_without_answer() {
    "$PYTHON" - "$TARN" <<'PYTHON'
import http.server
import json
import subprocess
import sys
import threading

asked = []


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        asked.append(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        if asked[-1]["dry-run"]:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"to": "good~1", "steps": [{"action": "drop"}]}')


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
done = subprocess.run([sys.argv[1], "restore", "--to", "good", "--yes", "--warehouse", "lake",
                       "--uri", f"http://127.0.0.1:{server.server_port}"], check=False)
sys.exit(done.returncode if [each["to"] for each in asked] == ["good", "good~1"] else 99)
PYTHON
}
check "restore is pinned, and sent once" 6 "it is not known whether" restore_without_answer

# --- lists ---
check "a second table" 0 "" make_table prod shop returns
for run in first second; do
    check "export, $run run" 0 "2 objects" "$TARN" export --to-list "$folder/list" \
        --resume "$folder/done"
    check "the list of the $run run is whole" 0 "2" grep -c "metadata.json.table" "$folder/list"
done
rm -r "$folder"/prod/shop/returns*
check "export without a table" 7 "shop.returns" "$TARN" export --to-list -

check "the node ends" 0 "" stop_node
check "inspect state, one of several warehouses" 0 '"part":"h"' \
    env TARN_WAREHOUSE=prod "$TARN" inspect state --data "$folder/data" --table shop.orders

report
