#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Usage: boot.sh IMAGE DIR
# Boots systemd as process 1 of new mount, PID, UTS, IPC and cgroup namespaces, which the caller has made. The root is
# IMAGE with the changes kept in DIR. /var/lib/leat is DIR/data, because an overlay takes no O_DIRECT writes from a node
# on every kernel. The kernel's settings are read-only inside.
set -eu
image=$1 dir=$2 root=$2/root
mkdir -p "$dir/upper" "$dir/work" "$dir/data" "$root"
mount -t overlay -o "lowerdir=$image,upperdir=$dir/upper,workdir=$dir/work" overlay "$root"
mkdir -p "$root/var/lib/leat" "$root/old"
mount --bind "$dir/data" "$root/var/lib/leat"
mount -t proc proc "$root/proc"
for path in sys sysrq-trigger; do
  [ ! -e "$root/proc/$path" ] || mount --bind -o ro "$root/proc/$path" "$root/proc/$path"
done
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for name in null zero full random urandom tty; do cp -a "/dev/$name" "$root/dev/"; done
: >"$root/dev/console"
basename "$dir" >"$root/etc/hostname"
cd "$root"
pivot_root . old
umount -l /old
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-mknod,-syslog env -i container=leat-test /sbin/init
