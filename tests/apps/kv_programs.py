# SPDX-License-Identifier: Apache-2.0
"""Fetches, lints and builds the programs in kv_clients/. Each function returns the command that runs one."""
import glob
import hashlib
import os
import shutil
import subprocess
import tempfile
from functools import partial

from gateways import PATIENCE, check
from toolchains import MAVEN_PLUGIN, go_tool, interpreter, jdk_tool

CLIENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "kv_clients")
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache")), "leat")


def run(*words, **options):
    done = subprocess.run(words, capture_output=True, text=True, timeout=600 * PATIENCE, **options)
    check(done.returncode == 0, f"{words}: {done.stdout[-2000:]} {done.stderr[-2000:]}")
    return done.stdout


def fetched(files, *command):
    """A folder outside the tree in which the command has run beside copies of the files."""
    paths, digest = [os.path.join(CLIENTS, name) for name in files], hashlib.sha256(repr(command).encode())
    for path in paths:
        with open(path, "rb") as file:
            digest.update(file.read())
    folder = os.path.join(CACHE, "kv-" + digest.hexdigest()[:16])
    if not os.path.exists(folder):
        os.makedirs(CACHE, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            os.mkdir(partial_folder := os.path.join(scratch, "partial"))
            for path in paths:
                shutil.copy(path, partial_folder)
            run(*command, cwd=partial_folder)
            try:
                os.rename(partial_folder, folder)
            except OSError:
                if not os.path.isdir(folder):  # else another test has fetched it meanwhile
                    raise
    return folder


def python(program):
    folder = fetched(["requirements.txt"], interpreter(), "-m", "pip", "install", "--quiet", "--no-deps",
                     "--target", "lib", "--requirement", "requirements.txt")
    return ["env", f"PYTHONPATH={folder}/lib", interpreter(), os.path.join(CLIENTS, program)]


def go(cluster, name):
    program = os.path.join(cluster.dir, name)
    call = partial(run, cwd=os.path.join(CLIENTS, "go", name))
    call(*go_tool(), "vet", ".")
    check(not call(*go_tool("gofmt"), "-l", "."), "run gofmt")
    call(*go_tool(), "build", "-buildvcs=false", "-o", program, ".")
    return [program]


def redis_py(_):
    return python("locker.py")


def redsync(cluster):
    return go(cluster, "locker")


def redlock(_):
    folder = fetched(["node/package.json", "node/package-lock.json"], "npm", "ci", "--ignore-scripts")
    program = os.path.join(CLIENTS, "node", "locker.js")
    run(folder + "/node_modules/.bin/jshint", program)
    return ["env", f"NODE_PATH={folder}/node_modules", "node", program]


def redisson(cluster):
    jars = fetched(["pom.xml"], "mvn", "-B", "-q", "-DoutputDirectory=lib", f"{MAVEN_PLUGIN}:copy-dependencies")
    path = ":".join([*glob.glob(jars + "/lib/*.jar"), cluster.dir])
    run(jdk_tool("javac"), "-Xlint:all,-classfile,-path", "-Werror", "-cp", path, "-d", cluster.dir,
        os.path.join(CLIENTS, "Locker.java"))
    return [jdk_tool(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx128m", "-cp", path, "Locker"]
