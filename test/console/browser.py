# SPDX-License-Identifier: Apache-2.0
"""Chromium without a screen, with axe-core."""

import base64
import hashlib
import os
import pathlib
import shutil
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from harness import PATIENCE_S, ROOT, expect
from selenium import webdriver
from selenium.webdriver import ActionChains, Keys
from waiting import until

AXE = pathlib.Path(ROOT, "build/console/node_modules/axe-core/axe.min.js")
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage", "--hide-scrollbars", "--password-store=basic",
         "--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
# These save processor time: one process shows all pages, and nothing else is started.
FLAGS += ["--disable-extensions", "--disable-site-isolation-trials", "--disable-smooth-scrolling",
          "--disable-features=BackForwardCache,RenderDocument,ProactivelySwapBrowsingInstance,"
          "SpareRendererForSitePerProcess,WebUIOmniboxPopup,WebUIOmniboxAimPopup,OptimizationHints,"
          "Translate,MediaRouter,PaintHolding"]
FOCUS = """const e = document.activeElement;
return [e.ariaLabel || e.labels?.[0]?.textContent || e.textContent.slice(0, 100),
        getComputedStyle(e).outlineStyle];"""
RUN_AXE = """const [options, done] = arguments;
axe.run(options).then(r => done([r.passes.length, r.violations.map(
    v => v.id + ': ' + v.nodes.map(n => n.html.slice(0, 120) + n.failureSummary).join(' | '))]));"""


class Browser:
    def __init__(self, folder: str, certificate: str = "") -> None:
        """It trusts the key of `certificate`."""
        program, driver = shutil.which("chromium"), shutil.which("chromedriver")
        expect(program and driver and AXE.exists(), "run test/console/setup")
        options = webdriver.ChromeOptions()
        options.binary_location = program or ""
        root = ["--no-sandbox"] if os.geteuid() == 0 else []
        for flag in [*FLAGS, *root, f"--user-data-dir={folder}/chromium"]:
            options.add_argument(flag)
        if certificate:
            key = x509.load_pem_x509_certificate(
                pathlib.Path(certificate).read_bytes()).public_key()
            digest = hashlib.sha256(key.public_bytes(Encoding.DER,
                                                     PublicFormat.SubjectPublicKeyInfo))
            options.add_argument("--ignore-certificate-errors-spki-list="
                                 + base64.b64encode(digest.digest()).decode())
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(options, webdriver.ChromeService(driver))
        self.driver.set_script_timeout(PATIENCE_S)
        self.axe = AXE.read_text()
        self.look("light", 1280)

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, *_: object) -> None:
        self.driver.quit()

    def run(self, script: str) -> Any:
        return self.driver.execute_script(script)

    def look(self, scheme: str, width: int) -> None:
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False})

    def violations(self, tags: list[str]) -> list[str]:
        """What axe finds by the rules with these tags."""
        if self.run("return !window.axe"):
            self.driver.execute_cdp_cmd("Runtime.evaluate", {"expression": self.axe + ";0"})
        passes, found = self.driver.execute_async_script(
            RUN_AXE, {"runOnly": tags, "resultTypes": ["violations"], "preload": False})
        expect(passes > 0, "axe has checked nothing")
        return list(found)

    def complaints(self) -> list[str]:
        """New messages of the browser, such as violations of the security policy."""
        return [each["message"] for each in self.driver.get_log("browser")
                if "responded with a status of 40" not in each["message"]
                and each["level"] in ("WARNING", "SEVERE")]

    def keep_picture(self, name: str) -> None:
        folder = os.environ.get("TARN_SCREENSHOTS")
        if folder:
            shot = self.driver.execute_cdp_cmd("Page.captureScreenshot",
                                               {"captureBeyondViewport": True})
            pathlib.Path(folder, f"{name}.png").write_bytes(base64.b64decode(shot["data"]))

    def type(self, *keys: str) -> None:
        ActionChains(self.driver).send_keys(*keys).perform()

    def tab_to(self, name: str) -> None:
        """Presses Tab until the element of that name has the focus, which must be visible."""
        for _ in range(60):
            self.type(Keys.TAB)
            found, outline = self.run(FOCUS)
            if found == name:
                expect(outline != "none", f"the focus on {name} is not visible")
                return
        raise AssertionError(f"Tab does not reach {name!r} on {self.driver.current_url}")

    def enter(self, part: str) -> None:
        """Presses Enter, and waits for a page that has `part` in its address."""
        self.type(Keys.ENTER)
        until(lambda: part in self.driver.current_url
              and self.run("return document.readyState") == "complete", f"the page {part}")
