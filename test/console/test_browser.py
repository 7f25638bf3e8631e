# SPDX-License-Identifier: Apache-2.0
"""The console in Chromium. A start of the browser is dear, so one test has all steps."""

import os

import lake
from browser import FOCUS, Browser
from harness import Group, expect, wait_for
from selenium.webdriver import Keys
from visitor import Visitor, address

ALL_RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
WITH_MARKUP = {"table", "odd-schema", "refs", "view", "task", "tasks", "pipeline", "search",
               "grants", "audit", "missing"}


def check(browser: Browser, origin: str, name: str) -> None:
    """The page that is open."""
    browser.keep_picture(name)
    loaded = browser.run("return performance.getEntriesByType('resource').map(e => e.name)")
    expect(all(each.startswith(origin + "/console/") for each in loaded), f"{name} loads {loaded}")
    expect(browser.run("return document.styleSheets[0].cssRules.length") > 10, "there is no style")
    expect(not browser.run("return document.querySelector('main img, b, script, style, [style]')"),
           f"{name} has an element from a user's text, or inline code")
    if name in WITH_MARKUP:
        expect(lake.TAGS in browser.run("return document.querySelector('main').textContent"),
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
    browser.keep_picture(name + "-narrow")
    browser.look("light", 1280)
    expect(not (said := browser.complaints()), f"{name}: {said}")


def log_in_by_keyboard(browser: Browser, origin: str, token: str) -> None:
    browser.driver.get(origin)
    check(browser, origin, "login")
    wait_for(lambda: browser.run(FOCUS)[0] == "Token", "the focus")
    browser.type(token)
    browser.enter("/console/cluster")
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
    wait_for(lambda: browser.driver.title.startswith("Log in"), "the form, without the cookie")
    browser.driver.find_element("link text", "go on to the page").click()
    wait_for(lambda: browser.driver.title.startswith("Jobs"), "the page, with the cookie")
    browser.complaints()


def see_the_policy_work(browser: Browser) -> None:
    browser.run("document.body.append(Object.assign(document.createElement('script'), "
                "{textContent: 'window.hasRun = true'}))")
    expect(not browser.run("return window.hasRun"), "an inline script has run")
    wait_for(lambda: any("Content Security Policy" in each for each in browser.complaints()),
             "the browser reports the violation")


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
        wait_for(lambda: "Writes have stopped" in visitor.get(address("cluster")).text,
                 "the loss of the quorum")
        browser.driver.get(origin)
        expect(browser.run("return document.querySelector('#old') != null"), "the page may be old")
        check(browser, origin, "cluster-without-quorum")
    finally:
        three.close()


def test_every_page(group: Group) -> None:
    admin = lake.administrator(lake.single(group))
    pages = lake.fill(admin)
    admin.user("analyst", ("read", {"type": "table", "warehouse": "lake",
                                    "namespace": [lake.ODD_SPACE], "name": lake.ODD_TABLE}))
    pages["missing"] = address("table", warehouse="lake", name=lake.dotted("shop", lake.MARKUP))
    del pages["odd-namespace"], pages["schema"], pages["table-grants"]  # others are of their kind
    origin = f"http://127.0.0.1:{admin.node.admin}"
    with Browser(group.folder) as browser:
        log_in_by_keyboard(browser, origin, admin.token)
        for name, path in pages.items():
            browser.driver.get(origin + path)
            check(browser, origin, name)
        see_the_policy_work(browser)
        follow_a_link_from_another_site(browser, origin)
        walk_by_keyboard(browser, origin)
        see_a_cluster_without_quorum(browser, group)
