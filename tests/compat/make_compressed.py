#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node and its backup with a batch of each codec in tests/compat/compressed, with $LEAT_BUILD."""
import json
import shutil
from contextlib import closing

from fixtures import HERE, leat, pack
from gateway_data import SETTINGS
from cluster import Cluster, check, must_run, read_file
from gateways import Gateway


def main() -> None:
    (folder := HERE / "compressed").mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        gateway = Gateway(node := cluster.start(), "kafka").start()
        leat(node, "topic", "create", "t", "--partitions", "1", "--segment", "1MiB")
        for codec in "gzip", "snappy", "lz4", "zstd":
            must_run("kcat", "-P", "-b", f"127.0.0.1:{gateway.port}", "-t", "t", "-z", codec, "-K", ":",
                     "-X", "linger.ms=9000", "-X", "batch.num.messages=300",
                     input="".join(f"{i}:{i:050}\n" for i in range(300)))
        gateway.stop()
        leat(node, "backup", dest := f"{cluster.dir}/backup", "--topic", "t")
        check('"compressed"' in read_file(f"{dest}/manifest.json"), "no batch was stored compressed")
        shutil.make_archive(str(folder / "backup"), "xztar", dest)
        node.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid}) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
