# SPDX-License-Identifier: Apache-2.0
"""Confirms a device code on a provider's pages, as a user does in a browser."""

import html.parser
import http.cookiejar
import urllib.parse
import urllib.request

from guarded import TIMEOUT_S

PAGES_MAX = 10


class Form(html.parser.HTMLParser):
    """The first form of a page, with the values that the page has filled in."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.action: str | None = None
        self.fields: dict[str, str] = {}
        self.feed(page.partition("</form>")[0])

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        named = {key: value or "" for key, value in attrs}
        if tag == "form":
            self.action = named.get("action", "")
        elif tag == "input" and named.get("name", "cancel") != "cancel":
            self.fields[named["name"]] = named.get("value", "")


def confirm(url: str, user: str, password: str) -> None:
    """Sends each form that the provider shows, until a page has none."""
    # Like a browser, it sends cookies that are marked Secure to the loopback without TLS.
    policy = http.cookiejar.DefaultCookiePolicy(secure_protocols=("https", "http"))
    browser = urllib.request.build_opener(
        urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar(policy)))
    typed = {"login": user, "username": user, "password": password}
    body = None
    for _ in range(PAGES_MAX):
        with browser.open(url, body, TIMEOUT_S) as page:
            form = Form(page.read().decode())
        if form.action is None:
            return
        url = urllib.parse.urljoin(page.url, form.action)
        body = urllib.parse.urlencode(
            {name: typed.get(name, value) for name, value in form.fields.items()}).encode()
    raise AssertionError(f"the provider still shows a form: {url}")
