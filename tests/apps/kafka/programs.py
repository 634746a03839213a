# SPDX-License-Identifier: Apache-2.0
"""Fetches Kafka and its stock clients into the user's cache. clients/ names their versions."""
import fcntl
import functools
import glob
import os

from wire import HERE
from kv_programs import fetched, run
from toolchains import MAVEN_PLUGIN, go_tool, interpreter, jdk_tool

CLIENTS = os.path.join(HERE, "clients")
FRANZ_GO = "github.com/twmb/franz-go@v1.22.6"
DEBIAN_PYTHON = "/usr/bin/python3"  # the package with leat-kafka-compare can depend on no other


def java(project="tools"):
    jars = fetched([f"{CLIENTS}/{project}/pom.xml"], "mvn", "-B", "-q", "-DoutputDirectory=lib",
                   f"{MAVEN_PLUGIN}:copy-dependencies")
    return [jdk_tool(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx768m", "-cp", f"{jars}/lib/*"]


def python_libraries(python=None):
    """They are built for `interpreter()`, unless another Python is given."""
    return fetched([f"{CLIENTS}/requirements.txt"], python or interpreter(), "-m", "pip", "install", "--quiet",
                   "--target", "lib", "--requirement", "requirements.txt") + "/lib"


def node_modules():
    return fetched([f"{CLIENTS}/package.json"], "npm", "install", "--ignore-scripts") + "/node_modules"


def one_at_a_time(build):
    """The suites run on Leat and on Kafka at once, and share the cache."""
    @functools.wraps(build)
    def locked():
        with open(os.path.dirname(node_modules()) + f"/{build.__name__}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return build()
    return locked


@one_at_a_time
def kafka_python_source():
    folder = os.path.dirname(python_libraries())
    if not glob.glob(f"{folder}/kafka_python-*/"):
        with open(f"{CLIENTS}/requirements.txt", encoding="ascii") as file:
            wanted, = (line.strip() for line in file if line.startswith("kafka-python"))
        run(interpreter(), "-m", "pip", "download", "--quiet", "--no-deps", "--no-binary", "kafka-python", wanted,
            cwd=folder)
        run("tar", "xf", *glob.glob(f"{folder}/kafka_python-*.tar.gz"), cwd=folder)
    return glob.glob(f"{folder}/kafka_python-*/")[0]


@one_at_a_time
def franz_go_tests():
    program = os.path.join(os.path.dirname(node_modules()), FRANZ_GO.split("/")[-1] + ".test")
    if not os.path.exists(program):
        go = go_tool()
        run(*go, "mod", "download", FRANZ_GO, cwd="/")
        run(*go, "test", "-c", "-vet=off", "-o", program, "./pkg/kgo",
            cwd=os.path.join(run(*go, "env", "GOMODCACHE").strip(), FRANZ_GO))
    return program


@one_at_a_time
def librdkafka_tests():
    """Returns the folder of `test-runner`."""
    folder = node_modules() + "/@confluentinc/kafka-javascript/deps/librdkafka"
    if not os.path.exists(folder + "/tests/test-runner"):
        run("bash", "./configure", "--disable-optimization", "--disable-debug-symbols", "--disable-curl",
            "--no-download", cwd=folder)
        for part, goal in ("src", "lib"), ("src-cpp", "lib"), ("tests", "build"):
            run("make", "-C", part, goal, cwd=folder)
    return folder + "/tests"
