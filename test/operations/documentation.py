"""Builds the documentation site, and checks in Chromium, without a network, that every diagram renders and that the search finds pages."""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SITE = ROOT / "target/site"
TIMEOUT_SECONDS = 120
SEARCHES = {
    "SluiceMQDiskFilling": "guides/runbook.html",
    "SMQ3101": "reference/log-events.html",
    "restore backup": "guides/disaster-recovery.html",
}

argparse.ArgumentParser(prog="test/run site", description=__doc__).parse_args()
try:
    from selenium.webdriver import Chrome, ChromeOptions
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.common.by import By
    from selenium.webdriver.support.wait import WebDriverWait
except ImportError:
    sys.exit("Missing prerequisite: Selenium (Debian package python3-selenium)")


def start_browser():
    driver = shutil.which("chromedriver") or sys.exit("Missing prerequisite: ChromeDriver (Debian package chromium-driver)")
    options = ChromeOptions()
    options.arguments.extend(["--headless", "--disable-gpu", "--disable-dev-shm-usage", "--window-size=1400,900",
                              "--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND"])
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    return Chrome(service=Service(driver), options=options)


def expect(browser, url, selector, count):
    browser.get(url)
    WebDriverWait(browser, TIMEOUT_SECONDS, poll_frequency=0.1).until(
        lambda _: len(browser.find_elements(By.CSS_SELECTOR, selector)) >= count, f"{url} lacks {selector}")


def main():
    if subprocess.call([ROOT / "dist/site/build"]):
        sys.exit(1)
    diagrams = {page: count for page in ROOT.glob("docs/**/*.md") if (count := page.read_text().count("\n```mermaid\n"))}
    with start_browser() as browser:
        for page, count in diagrams.items():
            url = (SITE / page.relative_to(ROOT)).with_suffix(".html").as_uri()
            expect(browser, url, ".diagram > svg:not([aria-roledescription=error])", count)
        for query, page in SEARCHES.items():
            expect(browser, f"{SITE.as_uri()}/index.html?q={query}", f".md-search-result a[href*='{page}']", 1)
    print(f"Passed: {sum(diagrams.values())} diagrams and {len(SEARCHES)} searches")


main()
