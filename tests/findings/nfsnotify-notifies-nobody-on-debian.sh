#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On Debian, the OCF agent nfsnotify starts successfully without notifying any NFSv3 client.
#
# Debian's rpc.statd records its clients in /var/lib/nfs/sm. The agent runs sm-notify on
# /var/lib/nfs/statd, the directory of Red Hat's build, and has no parameter to change that. The
# clients never learn of the failover, and do not reclaim their locks.
#
# Workaround: run `sm-notify -f` directly, or point rpc.statd to the agent's directory.
#
# Seen with resource-agents 1:4.12.0-2 and nfs-common 1:2.6.2-4+deb12u1:
#   agent: exit 0, client contacted: no; sm-notify: exit 0, client contacted: yes
# Needs root, namespaces, python3 and procps. All traffic stays on the namespace's loopback.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download resource-agents=1:4.12.0-2 \
	nfs-common=1:2.6.2-4+deb12u1 libwrap0 libtirpc3 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
cat >"$tmp/run" <<'END'
ip link set lo up && ip addr add 192.0.2.7/32 dev lo
mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /run
mount -t overlay -o "lowerdir=$1/root/sbin:/usr/sbin" overlay /usr/sbin
cp -r "$1/root/var/lib/nfs" /var/lib
echo "0100007f 000186b5 00000003 00000010 $(printf %032d 0) 192.0.2.7 server" \
	>/var/lib/nfs/sm/192.0.2.7
# The agent only looks for a process of this name.
cp /bin/sleep /run/rpc.statd && { /run/rpc.statd 60 >/dev/null & }

# Runs a command, and reports whether the client's portmapper receives a query.
observe() {
	python3 - "$@" <<'PYTHON'
import select, socket, subprocess, sys
client = socket.socket(type=socket.SOCK_DGRAM)
client.bind(('192.0.2.7', 111))
status = subprocess.call(sys.argv[1:], stdout=sys.stderr)
print(f'exit {status}, client contacted:', 'yes' if select.select([client], [], [], 5)[0] else 'no')
PYTHON
}
agent=$(observe "$OCF_ROOT/resource.d/heartbeat/nfsnotify" start)
echo "agent: $agent; sm-notify: $(observe sm-notify -f)"
END
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
got=$(LD_LIBRARY_PATH=$libraries OCF_ROOT=$tmp/root/usr/lib/ocf OCF_RESOURCE_INSTANCE=notify \
	HA_RSCTMP=/run HA_LOGFACILITY=none \
	unshare --mount --net --pid --fork --mount-proc bash "$tmp/run" "$tmp")
echo "$got"
[ "$got" = "agent: exit 0, client contacted: no; sm-notify: exit 0, client contacted: yes" ] || {
	echo "the agent behaves differently now"
	exit 1
}
