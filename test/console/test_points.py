# SPDX-License-Identifier: Apache-2.0
"""Points, the lake at an earlier moment, and restores."""

import html
import re
import time

import showcase
from harness import Group, expect
from showcase import MANAGE, MARKUP, SCHEMA
from visitor import address

POINTS = address("points", warehouse="lake")
TABLES = "/v1/lake/namespaces/shop/tables"
ON_SHOP = {"type": "namespace", "warehouse": "lake", "namespace": ["shop"]}


def test_a_moment_is_read_compared_and_restored(group: Group) -> None:
    admin = showcase.guarded(group, "--worker", "auto")
    showcase.make_tables(admin)
    visitor = admin.visitor()

    def create(name: str, /, **more: str) -> None:
        visitor.act(address("act", kind="create-point", warehouse="lake", subject=name, value="2",
                            **more))

    def tables() -> list[str]:
        return [each["name"] for each in admin.send("GET", TABLES)[1]["identifiers"]]
    create("good", name="shop", text=MARKUP)
    point = admin.send("GET", MANAGE + "/warehouse/lake/points/good")[1]
    expect((point["comment"], point["namespace"], point["expires-ms"] - point["created-ms"])
           == (MARKUP, ["shop"], 2 * 86_400_000), point)
    admin.send("DELETE", TABLES + "/orders")
    admin.post(TABLES, {"name": MARKUP, "schema": SCHEMA})

    # Each page of the past says so, offers no change, and has no link that fails.
    reader = admin.user("reader", ("read", ON_SHOP)).visitor()
    for who in (visitor, reader):
        found = [who.get(POINTS).links["good"]]
        for path in found:
            page = who.get(path).shows("This is lake as it was at good")
            expect("/act?" not in page.source and "cannot be shown" not in page.text, page.text)
            links = map(html.unescape, re.findall(r'href="(/console/[^"]*%40[^"]*)', page.source))
            found += {link for link in links if link not in found and "/diff?" not in link}
        expect(sum("shop.orders" in path for path in found) == 5, found)
    rows = address("table/rows", warehouse="lake@good", name="shop.orders")
    expect(len(reader.get(rows).rows) == 20, "the rows of a table that is dropped now")
    admin.user("looker", ("describe", ON_SHOP)).visitor().get(rows, 403)
    visitor.get(address("warehouse", warehouse="lake", at="2001-02-03 04:05"), 410)
    visitor.get(address("diff", warehouse="lake"), 400)

    changes = visitor.get(visitor.get(POINTS).links["Compare"])
    expect([row[:3] for row in changes.rows]
           == [[showcase.dotted("shop", MARKUP), "table", "created"],
               ["shop.orders", "table", "dropped"]], changes.rows)
    form = visitor.get(changes.links["Plan a restore"]).shows("undrop", "drops 1 of them").fields
    expect("orders" not in tables(), "the plan has changed something")
    admin.post(TABLES, {"name": "later", "schema": SCHEMA})
    outdated = visitor.send("POST", "/console/act", form)
    expect(outdated.status == 409 and "later" in tables(), outdated.text)
    form = outdated.shows("Nothing was restored", "drops 2 of them").fields
    done = visitor.send("POST", "/console/act", form)
    expect(done.status == 303 and tables() == ["orders", "salaries"], done.text)
    expect(not visitor.get(changes.links["Plan a restore"]).fields, "a second restore is offered")
    visitor.act(visitor.get(done.headers["location"]).links["Undo the restore"])
    expect(tables() == [MARKUP, "later", "salaries"], "the undo")

    # A confirmation is for the moment of its plan, and not for a later point of that name.
    visitor.act(address("act", kind="drop-point", warehouse="lake", subject="good"))
    create("good")
    expect(visitor.send("POST", "/console/act", form).status == 410, "another moment")
    time.sleep(1)
    typed = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime())
    visitor.get(address("diff", warehouse="lake", at=typed)).shows("Nothing that you may see")
