#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""grpc-go and grpcurl call and query, from leat.proto alone and by reflection, over TLS with a login."""
import base64
import json
import re
import shutil
import subprocess

from remote import HERE, ROOT, WAIT, add_user, basic, certificate, check, main, must_run, same, served, until
from toolchains import go_tool

PROTO = ROOT / "service/remote"


def go(cluster, *words):
    """Works in a copy of the module, beside the programs that it builds."""
    module = shutil.copytree(HERE / "go", f"{cluster.dir}/go", dirs_exist_ok=True)
    must_run("env", "GOFLAGS=-buildvcs=false", *go_tool(), *words, cwd=module)
    return module


def secured(cluster):
    cert, key = certificate(cluster)
    service, gateway = served(cluster, "--tls-cert", cert, "--tls-key", key)
    login = add_user(gateway, "ann", 4001, service)
    until(lambda: gateway.metric("users"), "the gateway to know the user")
    return service, f"127.0.0.1:{gateway.port}", cert, login


def grpc_go(cluster):
    module = go(cluster, "build", "-o", ".", "google.golang.org/protobuf/cmd/protoc-gen-go",
                "google.golang.org/grpc/cmd/protoc-gen-go-grpc")
    must_run("protoc", "--plugin=./protoc-gen-go", "--plugin=./protoc-gen-go-grpc", "--go_out=.", "--go-grpc_out=.",
             f"-I{PROTO}", "leat.proto", cwd=module)
    go(cluster, "build", ".")
    service, address, cert, login = secured(cluster)
    same(must_run(f"{module}/client", address, cert, login, service.name, timeout=WAIT).stdout.splitlines(),
         ["SERVING", "Unauthenticated", "5", "5", "10", "15", "closed 0"], "the client's output")


def grpcurl(cluster):
    module = go(cluster, "build", "github.com/fullstorydev/grpcurl/cmd/grpcurl")
    service, address, cert, login = secured(cluster)

    def run(*words):
        return subprocess.run([f"{module}/grpcurl", "-cacert", cert, *words], capture_output=True, text=True,
                              timeout=WAIT, check=False)

    def curl(method, *requests, schema=()):
        done = run(*schema, "-H", ": ".join(basic(login)[0]), "-d", " ".join(map(json.dumps, requests)), address,
                   f"leat.v1.Services/{method}")
        return done.stderr or [json.loads(text) for text in re.findall(r"^\{.*?^\}", done.stdout, re.M | re.S)]

    def coded(text):
        return base64.b64encode(text.encode()).decode()

    same(curl("Call", {"service": service.name, "data": coded("add 5")}), [{"data": coded("5")}], "the reply")
    for schema in (), ("-import-path", PROTO, "-proto", "leat.proto"):
        same(curl("Query", {"service": service.name, "data": coded("total")}, schema=schema), [{"data": coded("5")}],
             "the answer")
    same(run(address, "list").stdout.split(), ["grpc.health.v1.Health", "leat.v1.Services"], "the services")
    check("// Applies one command" in run(address, "describe").stdout, "the description has no comments")
    check("SERVING" in run(address, "grpc.health.v1.Health/Check").stdout, "the health")
    check("Symbol not found" in run(address, "describe", "leat.v1.None").stderr, "an unknown symbol")
    check("Unauthenticated" in run(address, "leat.v1.Services/Call").stderr, "a call without a login")
    said = curl("Call", {"service": service.name, "data": coded("what")})
    check("FailedPrecondition" in said and "unknown verb" in said, said)
    opened, *rest = curl("Session", {"open": {"service": service.name}}, {"calls": [coded("add 1")] * 2})
    check("opened" in opened, opened)
    same([data for each in rest for data in each["replies"]["data"]], [coded("6"), coded("7")], "the session's replies")


if __name__ == "__main__":
    main(grpc_go, grpcurl)
