#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Exporting one directory with exportfs changes the options of another live export.
#
# Unless -i is given, exportfs first loads /etc/exports and lets it replace the live entries, even
# those that the command does not name. An export that a cluster made with `exportfs -i -o fsid=7`
# loses its fsid, which is part of every file handle. The command prints nothing and exits with 0.
#
# Workaround: keep no line for a cluster's directory in /etc/exports, or always pass -i.
#
# Seen with nfs-kernel-server 1:2.6.2-4+deb12u1:
#   before: rw fsid=7; unrelated export: exit 0; after: ro
# Needs root and namespaces, but no NFS server in the kernel. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download \
	nfs-kernel-server=1:2.6.2-4+deb12u1 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/root"
mkdir "$tmp/cluster" "$tmp/other"
cat >"$tmp/run" <<'END'
mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /etc
mkdir /var/lib/nfs && touch /var/lib/nfs/etab
options() { grep "^$1/cluster" /var/lib/nfs/etab | grep -oP '\(\Kr[ow]|fsid=\d+' | paste -sd' '; }
echo "$1/cluster 192.0.2.0/24(ro,no_subtree_check)" >/etc/exports
exportfs -i -o rw,fsid=7 "192.0.2.0/24:$1/cluster"
echo -n "before: $(options "$1"); "
exportfs -o ro "198.51.100.0/24:$1/other"
echo "unrelated export: exit $?; after: $(options "$1")"
END
got=$(PATH=$tmp/root/usr/sbin:$PATH unshare --mount --net bash "$tmp/run" "$tmp")
echo "$got"
[ "$got" = "before: rw fsid=7; unrelated export: exit 0; after: ro" ] || {
	echo "exportfs behaves differently now"
	exit 1
}
