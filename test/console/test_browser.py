# SPDX-License-Identifier: Apache-2.0
"""The console in Chromium. A start of the browser is dear, so one test has all steps."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import time

import showcase
from browser import FOCUS, Browser
from harness import Group, expect
from runner import ALL
from selenium.webdriver import Keys
from visitor import Visitor, address
from waiting import until

ALL_RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
WITH_MARKUP = {"table", "odd-schema", "refs", "view", "task", "tasks", "pipeline", "search",
               "grants", "audit", "missing", "confirmation", "points", "past-table", "diff", "plan"}


def check(browser: Browser, origin: str, name: str) -> None:
    """The page that is open."""
    browser.keep_picture(name)
    loaded = browser.run("return performance.getEntriesByType('resource').map(e => e.name)")
    expect(all(each.startswith(origin + "/console/") for each in loaded), f"{name} loads {loaded}")
    expect(browser.run("return document.styleSheets[0].cssRules.length") > 10, "there is no style")
    expect(not browser.run("return document.querySelector('main img, b, script, style, [style]')"),
           f"{name} has an element from a user's text, or inline code")
    if name in WITH_MARKUP:
        expect(showcase.TAGS in browser.run("return document.querySelector('main').textContent"),
               f"{name} does not show the markup as text")
    expect(not (found := browser.violations(ALL_RULES)), f"{name}, light: {found}")
    light = browser.run("return getComputedStyle(document.body).backgroundColor")
    browser.look("dark", 1280)
    expect(browser.run("return getComputedStyle(document.body).backgroundColor") != light, "dark")
    expect(not (found := browser.violations(["cat.color"])), f"{name}, dark: {found}")
    browser.keep_picture(name + "-dark")
    browser.look("light", 320)
    expect(browser.run("const e = document.documentElement; return e.scrollWidth <= e.clientWidth"),
           f"{name} is wider than a narrow screen")
    expect(browser.run("return [...document.querySelectorAll('.rows')]"
                       ".every(e => e.scrollWidth <= e.clientWidth)"),
           f"{name} has a table that a narrow screen must scroll sideways")
    browser.keep_picture(name + "-narrow")
    browser.look("light", 1280)
    expect(not (said := browser.complaints()), f"{name}: {said}")


def log_in_by_keyboard(browser: Browser, origin: str, token: str) -> None:
    browser.driver.get(origin)
    check(browser, origin, "login")
    until(lambda: browser.run(FOCUS)[0] == "Token", "the focus")
    browser.type(token, Keys.ENTER)
    until(lambda: browser.driver.title.startswith("Lake"), "the first page")
    expect(browser.run("return document.cookie") == "", "a script can read the cookie")


def walk_by_keyboard(browser: Browser, origin: str) -> None:
    browser.driver.get(origin + address("cluster"))
    browser.tab_to("Catalog")
    browser.enter("/warehouses")
    for name, part in (("lake", "/warehouse?"), ("shop", "/namespace?"), ("orders", "/table?"),
                       ("History", "/history?")):
        browser.tab_to("Skip to the content")
        browser.type(Keys.ENTER)
        browser.tab_to(name)
        browser.enter(part)
    browser.tab_to("Search the catalog")
    browser.type("large")
    browser.enter("/search?q=large")
    browser.tab_to("shop.large_orders")
    browser.enter("/view?")
    browser.tab_to("Log out")
    browser.enter("/login")
    browser.driver.get(origin + address("cluster"))
    expect(browser.driver.title.startswith("Log in"), "the session has not ended")


def follow_a_link_from_another_site(browser: Browser, origin: str) -> None:
    """localhost is another site than 127.0.0.1. /livez stands for a page there."""
    browser.driver.get(origin.replace("127.0.0.1", "localhost") + "/livez")
    browser.run(f"location = '{origin}/console/jobs'")
    until(lambda: browser.driver.title.startswith("Log in"), "the form, without the cookie")
    browser.driver.find_element("link text", "go on to the page").click()
    until(lambda: browser.driver.title.startswith("Jobs"), "the page, with the cookie")
    browser.complaints()


def see_the_policy_work(browser: Browser) -> None:
    browser.run("document.body.append(Object.assign(document.createElement('script'), "
                "{textContent: 'window.hasRun = true'}))")
    expect(not browser.run("return window.hasRun"), "an inline script has run")
    until(lambda: any("Content Security Policy" in each for each in browser.complaints()),
          "the browser reports the violation")


def restore_a_point(browser: Browser, origin: str, admin: showcase.Client) -> None:
    def click(text: str, title: str) -> None:
        path = f"//main//*[self::a or self::button][.='{text}']"
        browser.driver.find_element("xpath", path).click()
        until(lambda: browser.driver.title.startswith(title)
              and browser.run("return document.readyState") == "complete", title)
    orders = "/v1/lake/namespaces/shop/tables/orders"
    browser.driver.get(origin + address("warehouse", warehouse="lake"))
    click("Points in time", "Points in time")
    browser.driver.find_element("name", "subject").send_keys("good")
    browser.driver.find_element("name", "text").send_keys(showcase.MARKUP)
    click("Create", "Please confirm")
    click("Confirm", "Points in time")
    admin.send("DELETE", orders)
    admin.post("/v1/lake/namespaces/shop/tables",
               {"name": showcase.MARKUP, "schema": showcase.SCHEMA})
    for text, title in (("good", "lake@good"), ("shop", "shop"), ("orders", "orders")):
        click(text, title)
        expect(browser.driver.find_element("id", "past").is_displayed(), "the past is not marked")
    check(browser, origin, "past-table")
    browser.driver.get(origin + address("points", warehouse="lake"))
    browser.driver.find_element("name", "at").send_keys("good")
    click("Compare with the present", "Changes since good")
    check(browser, origin, "diff")
    click("Plan a restore", "The plan")
    check(browser, origin, "plan")
    click("Confirm", "Points in time")
    check(browser, origin, "points")
    expect(admin.send("GET", orders)[0] == 200, "the table is not back")


def see_a_cluster_without_quorum(browser: Browser, group: Group) -> None:
    folder = os.path.join(group.folder, "three")
    os.mkdir(folder)
    three = Group(group.binary, folder)
    try:
        nodes = three.three(["--worker", "off"])
        leader = three.leader()
        origin = f"http://127.0.0.1:{leader.admin}"
        for each in nodes:
            if each is not leader:
                each.kill()
        visitor = Visitor(leader.admin)
        until(lambda: "Writes have stopped" in visitor.get(address("cluster")).text,
              "the loss of the quorum")
        browser.driver.get(origin + address("cluster"))
        expect(browser.run("return document.querySelector('#old') != null"), "the page may be old")
        check(browser, origin, "cluster-without-quorum")
    finally:
        three.close()


def test_every_page(group: Group) -> None:
    admin = showcase.administrator(showcase.single(group))
    pages = showcase.fill(admin)
    admin.user("analyst", ("read", {"type": "table", "warehouse": "lake",
                                    "namespace": [showcase.ODD_SPACE], "name": showcase.ODD_TABLE}))
    pages["missing"] = address("table", warehouse="lake",
                               name=showcase.dotted("shop", showcase.MARKUP))
    pages["confirmation"] = address("act", kind="retry", name=showcase.MARKUP)
    del pages["odd-namespace"], pages["schema"], pages["rows"]  # others are of their kind
    origin = f"http://127.0.0.1:{admin.node.admin}"
    with Browser(group.folder) as browser:
        log_in_by_keyboard(browser, origin, admin.token)
        for name, path in pages.items():
            browser.driver.get(origin + path)
            check(browser, origin, name)
        restore_a_point(browser, origin, admin)
        see_the_policy_work(browser)
        follow_a_link_from_another_site(browser, origin)
        walk_by_keyboard(browser, origin)
        see_a_cluster_without_quorum(browser, group)


def make_many_tables(admin: showcase.Client, count: int) -> None:
    def make(space: str) -> None:
        admin.post("/v1/lake/namespaces", {"namespace": ["shop", space]})
        connection = http.client.HTTPConnection("127.0.0.1", admin.node.api)
        for number in range(count // 20):
            connection.request("POST", f"/v1/lake/namespaces/shop%1F{space}/tables",
                               json.dumps({"name": f"t{number:05}", "schema": showcase.SCHEMA}),
                               {"authorization": f"Bearer {admin.token}"})
            answer = connection.getresponse()
            expect(answer.read() and answer.status == 200, answer.status)
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        list(pool.map(make, [f"team{each:02}" for each in range(20)]))


def test_an_owner_over_tls(group: Group) -> None:
    """Logs in at the provider, which is another site, finds a table, and grants."""
    tables, tls = 100_000 if ALL else 100, os.path.join(group.folder, "tls")
    with contextlib.ExitStack() as at_end:
        admin, provider = showcase.with_provider(group, at_end)
        showcase.make_tables(admin)
        make_many_tables(admin, tables)
        node = admin.node
        node.stop()
        group.tarn("cert", "ca", "--out", tls)
        group.tarn("cert", "node", "--out", tls, "--name", "n1", "--host", "localhost")
        node.extra += ["--tls.cert", f"{tls}/n1.crt", "--tls.key", f"{tls}/n1.key",
                       "--worker", "auto"]
        node.start()
        origin = f"https://localhost:{node.admin}"
        provider.redirects.append(origin + "/console/login/end")
        browser = at_end.enter_context(Browser(group.folder, f"{tls}/n1.crt"))

        def has(text: str) -> bool:
            return text in browser.run("return document.body?.textContent ?? ''")

        def click(text: str, shows: str, by: str = "link text") -> None:
            begin = time.monotonic()
            browser.driver.find_element(by, text).click()
            until(lambda: has(shows), shows)
            if ALL:
                print(f"{time.monotonic() - begin:.2f} s: {text}")
        browser.driver.get(origin + address("warehouses"))
        click("Log in at corp", "I am ann")
        click("I am ann", "user:corp~ann")
        expect(browser.driver.current_url == origin + address("warehouses"), "the wanted page")
        click("Lake", "Size and cost")
        # The first page does not wait for the sum of a large lake, and offers a button instead.
        if ALL and browser.driver.find_elements("link text", "Sum the costs"):
            click("Sum the costs", "Largest costs")
        until(lambda: has(f"of {tables + 4:,} tables"), "the costs of all tables")
        browser.keep_picture("lake-large")
        for text, shows in (("Catalog", "Storage"), ("lake", "team03"), ("team03", "t00004"),
                            ("shop", "orders"), ("orders", "Size and cost"), ("Rows", "n7919"),
                            ("Access", "group:corp~/analysts")):
            click(text, shows)
            browser.keep_picture(f"owner-{text}")
        browser.driver.find_element("name", "subject").send_keys("etl")
        click("main form button", "Grant read on table lake: shop.orders to etl?", "css selector")
        click("main form button", "user:etl", "css selector")
        expect(not (said := browser.complaints()), said)
