#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Debian's WordPress on leat-sql, through its web pages. Only its configuration file is replaced.

The packages are unpacked and not installed, because they would bring a web server. PHP's own serves the site.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clients import HERE, cached, connect, equal, new_database, rows, run
from gateways import PATIENCE, check, run_gateway_tests, start_gateways, wait_for

PACKAGES = "wordpress", "wordpress-theme-twentytwentythree"
PASSWORD = "a long test password"
ADMIN_PAGES = ("index.php", "edit.php", "edit.php?s=post&orderby=date", "edit-comments.php", "upload.php", "users.php",
               "edit-tags.php?taxonomy=category", "post-new.php", "export.php", "export.php?download=true&content=all")


def fetch(path):
    run("apt-get", "download", *PACKAGES, cwd=path)
    for package in os.listdir(path):
        run("dpkg-deb", "--extract", package, ".", cwd=path)


class Site:
    def __init__(self, cluster, gateway):
        self.root, log = Path(cluster.dir, "wordpress"), Path(cluster.dir, "php.log")
        shutil.copytree(cached(" ".join(PACKAGES), fetch) + "/usr/share/wordpress", self.root, symlinks=True)
        shutil.copy(f"{HERE}/tools/wordpress/wp-config.php", self.root)
        (self.root / "errors").touch()
        self.use(gateway)
        with log.open("wb") as output:
            cluster.helpers.append(subprocess.Popen(
                ["php", "-d", "opcache.file_update_protection=0", "-S", "127.0.0.1:0", "-t", self.root],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output))
        self.url = wait_for(lambda: re.search(r"\((http://\S+)\) started", log.read_text()), "PHP to start")[1]
        self.browser = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                   urllib.request.HTTPCookieProcessor())

    def use(self, gateway):
        (self.root / "port").write_text(str(gateway.port))

    def visit(self, path, **form):
        data = urllib.parse.urlencode(form).encode() or None
        with self.browser.open(f"{self.url}/{path}", data, 120 * PATIENCE) as reply:
            return reply.read().decode()

    def take_errors(self):
        self.visit("wp-admin/css/l10n.css")  # the request before has ended then
        lines = (self.root / "errors").read_text().splitlines()
        (self.root / "errors").write_text("")
        return [json.loads(line) for line in lines]

    def install(self):
        page = self.visit("wp-admin/install.php?step=2", weblog_title="Leat", user_name="ann", admin_password=PASSWORD,
                          admin_password2=PASSWORD, admin_email="ann@example.invalid", blog_public=0)
        errors = self.take_errors()
        # It finds out by these errors that it is not installed yet. They also show that errors are recorded.
        probes = [error for error in errors if re.fullmatch(r"Table 'db\.wp_\w+' doesn't exist", error["error_str"])]
        equal([error for error in errors if error not in probes], [])
        check(probes and "Success!" in page, page[-2000:])

    def publish(self, number):
        nonce = self.visit("wp-admin/admin-ajax.php?action=rest-nonce")
        draft = json.loads(self.visit("?rest_route=/wp/v2/posts", _wpnonce=nonce, title=f"Post {number} 😀"))
        self.visit(f"?rest_route=/wp/v2/posts/{draft['id']}", _wpnonce=nonce, status="publish", content="Zoë")
        self.visit("wp-comments-post.php", comment_post_ID=draft["id"], comment=f"Remark {number}.")
        return draft["id"]


def leads_database(gateway):
    return any(log["name"] == "sql.db" and log["role"] == "leader" for log in gateway.node.answer()["logs"])


def blog(cluster):
    gateways = start_gateways(cluster, "sql")
    new_database(gateways[0])
    site, posts, is_enough = Site(cluster, gateways[0]), [], threading.Event()
    site.install()
    check("Dashboard" in site.visit("wp-login.php", log="ann", pwd=PASSWORD), "the login failed")
    doomed = wait_for(lambda: next(filter(leads_database, gateways), None), "the database's leader")
    first, third = (gateway for gateway in gateways if gateway is not doomed)
    site.use(first)

    def publish():
        while not is_enough.is_set():
            posts.append(site.publish(len(posts)))

    with ThreadPoolExecutor(1) as pool:
        author = pool.submit(publish)
        try:
            wait_for(lambda: posts or author.done(), "a post")
            doomed.kill()
            doomed.node.kill()
            goal = len(posts) + 2
            wait_for(lambda: len(posts) >= goal or author.done(), "posts without the leader")
        finally:
            is_enough.set()
    equal(site.take_errors(), [])
    author.result()

    site.use(third)
    for number, post in enumerate(posts):
        page = site.visit(f"?p={post}")
        check(f"Post {number} 😀" in page and f"Remark {number}." in page, page[-2000:])
    (month,), = rows(connect(third), "SELECT DATE_FORMAT(MAX(post_date), '%Y%m') FROM wp_posts")
    for path in "", "?s=zoe", "?cat=1", f"?m={month}", "?feed=rss2", "?feed=comments-rss2":
        check(f"Post {len(posts) - 1} " in site.visit(path), f"/{path} lacks the last post")
    for path in ADMIN_PAGES:
        site.visit(f"wp-admin/{path}")
    with site.browser.open(f"{site.url}/?rest_route=/wp/v2/posts&per_page=1") as reply:
        equal(int(reply.headers["X-WP-Total"]), len(posts) + 1)  # by FOUND_ROWS, with the installer's post
    equal(site.take_errors(), [])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("WordPress installs, and publishes while the leader is killed", blog, {})]))
