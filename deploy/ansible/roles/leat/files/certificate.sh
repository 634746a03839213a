#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# certificate.sh DIR CLUSTER        creates DIR/ca.crt and DIR/ca.key
# certificate.sh DIR CLUSTER NODE   creates DIR/nodeNODE.crt and DIR/nodeNODE.key
# The certificate gets its name last, so an interrupted run can be repeated.
set -eu
umask 077
mkdir -p "$1"
cd "$1"
cluster=$2 name=${3:+node$3}
if [ -z "$name" ]; then
    name=ca subject="Leat CA $(openssl rand -hex 4)"
    extensions="basicConstraints=critical,CA:TRUE
keyUsage=critical,keyCertSign
subjectAltName=URI:leat://$cluster"
    set -- -signkey ca.key
else
    subject="Leat node $3"
    extensions="basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
extendedKeyUsage=serverAuth,clientAuth
authorityKeyIdentifier=keyid
subjectAltName=URI:leat://$cluster/$3/$(date +%s)"
    set -- -CA ca.crt -CAkey ca.key
fi
trap 'rm -f "$name.ext" "$name.csr" "$name.new"' EXIT
printf '%s\nsubjectKeyIdentifier=hash\n' "$extensions" >"$name.ext"
openssl ecparam -name prime256v1 -genkey -noout -out "$name.key"
openssl req -new -key "$name.key" -subj "/CN=$subject" -out "$name.csr"
openssl x509 -req -in "$name.csr" "$@" -sha256 -days 36500 -set_serial "0x$(openssl rand -hex 8)" \
    -extfile "$name.ext" -out "$name.new"
mv "$name.new" "$name.crt"
