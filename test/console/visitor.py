# SPDX-License-Identifier: Apache-2.0
"""A visitor of the console without a browser."""

import html.parser
import http.client
import ssl
import urllib.parse

from harness import PATIENCE_S, expect


def address(page: str, **parameters: str) -> str:
    return f"/console/{page}" + ("?" + urllib.parse.urlencode(parameters) if parameters else "")


class Page(html.parser.HTMLParser):
    """An answer, with what a reader finds in its <main>."""

    def __init__(self, answer: http.client.HTTPResponse) -> None:
        super().__init__()
        self.status, self.headers = answer.status, answer.headers
        self.source = answer.read().decode()
        self.text = ""
        self.links: dict[str, str] = {}  # by their text
        self.commands: list[str] = []
        self.pictures: list[str] = []  # their text alternatives
        self.rows: list[list[str]] = []
        self.fields: dict[str, str] = {}  # the hidden ones of its forms
        self._open: list[tuple[str, dict[str, str | None], int]] = []
        self.feed(self.source[self.source.find("<main"):self.source.find("</main>")])

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        found = dict(attrs)
        if found.get("role") == "img":
            self.pictures.append(found["aria-label"] or "")
        if tag == "tr" and self._open[-1][0] == "tbody":
            self.rows.append([])
        if found.get("type") == "hidden":
            self.fields[found["name"] or ""] = found["value"] or ""
        if tag != "input":
            self._open.append((tag, found, len(self.text)))

    def handle_endtag(self, tag: str) -> None:
        opened, attributes, begin = self._open.pop()
        expect(opened == tag, f"</{tag}> closes <{opened}>")
        text = self.text[begin:]
        if tag == "a":
            self.links[text] = attributes["href"] or ""
        elif tag == "td":
            self.rows[-1].append(text)
        elif tag == "li" and self._open[-1][1].get("class") == "commands":
            self.commands.append(text)

    def handle_data(self, data: str) -> None:
        self.text += data

    def shows(self, *texts: str) -> "Page":
        for text in texts:
            expect(text in self.text + " ".join(self.pictures), f"{text!r} is not in {self.text!r}")
        return self


class Visitor:
    def __init__(self, port: int, authority: str | None = None) -> None:
        self.port, self.authority, self.cookie = port, authority, ""

    def send(self, method: str, path: str, form: dict[str, str] | None = None,
             headers: dict[str, str] | None = None) -> Page:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        if self.authority:
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=PATIENCE_S,
                context=ssl.create_default_context(cafile=self.authority))
        try:
            connection.request(method, path, urllib.parse.urlencode(form) if form else None,
                               ({"cookie": f"other=1; {self.cookie}"} if self.cookie else {})
                               | (headers or {}))
            page = Page(connection.getresponse())
        finally:
            connection.close()
        self.cookie = page.headers.get("set-cookie", self.cookie).split(";")[0]
        return page

    def get(self, path: str, status: int = 200) -> Page:
        page = self.send("GET", path)
        expect(page.status == status, f"{path}: {page.status}, wanted {status}: {page.text}")
        return page

    def login(self, token: str) -> "Visitor":
        page = self.send("POST", "/console/login", {"token": token})
        expect(page.status == 303, f"login: {page.status} {page.text}")
        return self

    def act(self, link: str, status: int = 303, **typed: str) -> Page:
        """Follows a link to a confirmation, and confirms."""
        page = self.send("POST", "/console/act", self.get(link).fields | typed)
        expect(page.status == status, f"{link}: {page.status}, wanted {status}: {page.text}")
        return page

    def all_rows(self, path: str, further: str) -> list[list[str]]:
        """The rows of a page, and of all that its link `further` leads to."""
        rows: list[list[str]] = []
        while path:
            page = self.get(path)
            expect(len(page.rows) <= 50, f"{path} has {len(page.rows)} rows")
            rows += page.rows
            path = page.links.get(further, "")
        return rows
