# SPDX-License-Identifier: Apache-2.0
# An image for trying Leat. It needs no privileges and no larger /dev/shm.
#
#   podman build -t leat .          (or: docker build -t leat -f Containerfile .)
#   podman run --rm leat            runs the demo
#   podman run --rm -it leat bash   has leat, the gateways and the C libraries installed
#
# `tools/clean_debian.sh --containerfile` runs these steps in a Debian 13 tree. No container engine has run them.
FROM debian:13
WORKDIR /leat
COPY . .
RUN tools/deps.sh --also=tini && apt-get clean
RUN bash -c '. tools/env.sh && meson setup build -Ddebug=false && meson install -C build --quiet && ldconfig'
RUN useradd --create-home leat
USER leat
ENTRYPOINT ["tini", "--"]
CMD ["tools/demo.sh", "LICENSE"]
