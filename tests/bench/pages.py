# SPDX-License-Identifier: Apache-2.0
"""What a headless browser draws of logbench's pages."""
import os
import re
import subprocess
import tempfile

BROWSER = ["chromium", "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
           "--disable-component-update", "--disable-sync", "--disable-extensions", *(["--no-sandbox"] if os.geteuid() == 0 else [])]


def sections_of(page):
    """What a browser makes of a page: its charts and tables by name."""
    with tempfile.TemporaryDirectory(prefix="leat-test-browser-", dir="/dev/shm") as profile:  # it flushes much
        done = subprocess.run([*BROWSER, f"--user-data-dir={profile}", "--dump-dom", "file://" + page],
                              capture_output=True, text=True, timeout=120)
    if done.returncode != 0:
        raise AssertionError(f"chromium: {done.stderr[-500:]}")
    if re.search("undefined|NaN", done.stdout.split("<script")[0]):
        raise AssertionError("a figure is missing on the page")
    if re.search(r"<td>\w+_\w+_\w+</td><td>", done.stdout):
        raise AssertionError("a figure on the page has no name for people")
    if not re.search(r"Measured on \d{4}-.* with logbench \d.*<strong>\d", done.stdout.split("<script")[0], re.S):
        raise AssertionError("the page has no summary")
    return dict(re.findall(r'<section id="(\w+)">(.*?)</section>', done.stdout, re.S))


def drawn(page):
    """Of each chart how many points its curves have, and of each table its rows."""
    sections = sections_of(page).items()
    curves = {name: [len(re.findall("[ML]", d)) for d in re.findall(r'<path class="curve"[^>]* d="([^"]*)"', text)]
              for name, text in sections}
    return curves, {name: text.count("<tr>") for name, text in sections}
