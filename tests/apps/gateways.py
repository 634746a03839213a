# SPDX-License-Identifier: Apache-2.0
"""Gateways beside the nodes of a test cluster. Tests import this module before those of tests/system."""
import contextlib
import http.client
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))
from cluster import BUILD, CRIES, PATIENCE, check, must_run, run_tests, wait_for  # noqa: E402
from ports import free_port  # noqa: E402

# Sanitized gateways can run beside plain nodes, as sanitized nodes do in tests/system.
PROGRAMS = os.environ.get("LEAT_GATEWAYS", BUILD)


def program(kind):
    return os.path.join(PROGRAMS, "apps", kind, f"leat-{kind}")


class Gateway:
    """leat-kv or leat-sql beside one node. It takes a free port at each start: read `port` again afterwards."""

    def __init__(self, node, kind, *options, metrics=False):
        self.node, self.kind, self.options, self.program = node, kind, list(options), program(kind)
        self.cluster = node.cluster
        self.cluster.gateways = [*getattr(self.cluster, "gateways", []), self]
        self.dir = os.path.join(self.cluster.dir, f"{kind}{node.id}-{len(self.cluster.gateways)}")
        self.log = self.dir + ".log"
        self.is_patient = True  # else it has its default --timeout-ms
        self.enter = []  # a command that runs the program
        self.process, self.port, self.began, self.has_metrics, self.metrics_port = None, None, 0, metrics, None

    def spawn(self):
        check(self.process is None, "the gateway runs already")
        arguments = [*self.enter, self.program, "--config", self.node.config, "--listen", "127.0.0.1:0",
                     "--dir", self.dir, *["--timeout-ms", str(int(10000 * PATIENCE))] * self.is_patient]
        if self.program == program(self.kind):  # a release may lack the option
            arguments += ["--unhealthy-ms", str(int(10000 * PATIENCE))]
        arguments += self.options
        if self.has_metrics:
            self.metrics_port = free_port()
            arguments += ["--metrics", f"127.0.0.1:{self.metrics_port}"]
        with open(self.log, "ab") as log:
            self.began = log.tell()
            self.process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.cluster.helpers.append(self.process)
        return self

    def ready(self, seconds=90):
        def port():
            check(self.process.poll() is None, f"leat-{self.kind} ended with {self.process.poll()}: {self.said()}")
            return re.search(r"ready at \S+:(\d+)\n", self.said())
        self.port = int(wait_for(port, f"leat-{self.kind} to be ready", seconds).group(1))
        return self

    def start(self):
        return self.spawn().ready()

    def said(self):
        """Its output since the last start."""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            log.seek(self.began)
            return log.read()

    def kill(self):
        check(self.process.poll() is None, f"leat-{self.kind} had ended with {self.process.poll()}: {self.said()}")
        self.process.kill()
        self.process.wait()
        self.process = None

    def stop(self):
        self.process.terminate()
        code, self.process = self.process.wait(30 * PATIENCE), None
        check(code == 0, f"leat-{self.kind} stopped with {code}: {self.said()}")

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def go_on(self):
        self.process.send_signal(signal.SIGCONT)

    def get(self, path):
        """Returns the HTTP status and the body."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.metrics_port, 20 * PATIENCE)) as server:
            server.request("GET", path)
            reply = server.getresponse()
            return reply.status, reply.read().decode()

    def metrics_text(self):
        status, text = self.get("/metrics")
        check(status == 200, f"/metrics: {status} {text}")
        return text

    def metric(self, name):
        return int(re.search(rf"^leat_{self.kind}_{name} (\d+)$", self.metrics_text(), re.M).group(1))

    def user(self, *words, password=""):
        """Runs the `user` command, and returns its output."""
        return must_run(program(self.kind), "user", *words, "--config", self.node.config, input=password + "\n",
                        timeout=90 * PATIENCE).stdout


def start_gateways(cluster, kind, *options, metrics=False):
    """Starts the cluster, unless it runs, and a gateway beside each node."""
    if not cluster.running():
        cluster.start()
    spawned = [Gateway(node, kind, *options, metrics=metrics).spawn() for node in cluster.nodes]
    return [gateway.ready() for gateway in spawned]


def certificate(cluster, *addresses):
    """Returns the paths of a self-signed certificate for 127.0.0.1 and the addresses, and of its key."""
    names = "".join(f",IP:{address}" for address in addresses)
    paths = os.path.join(cluster.dir, "cert.pem"), os.path.join(cluster.dir, "key.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost" + names,
                    "-days", "2", "-out", paths[0], "-keyout", paths[1]], check=True, capture_output=True)
    return paths


def run_gateway_tests(tests):
    """As cluster.run_tests. At the end of each test, every running gateway must stop cleanly."""
    def checked(function):
        def test(cluster):
            try:
                function(cluster)
                for gateway in getattr(cluster, "gateways", []):
                    if gateway.process:
                        gateway.stop()
                    if os.path.exists(gateway.log):
                        check(not any(cry in gateway.said() for cry in CRIES), gateway.said())
            except Exception:
                for gateway in getattr(cluster, "gateways", []):
                    if os.path.exists(gateway.log):
                        print(f"# {os.path.basename(gateway.log)}: {gateway.said()[-3000:]}", file=sys.stderr)
                raise
        return test
    return run_tests([(name, checked(function), arguments) for name, function, arguments in tests])
