#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# keepalived logs that it ignores the weight of a tracked interface in a sync group, but applies it.
#
# Without sync_group_tracking_weight, the members of a sync group must not have weighted checks.
# keepalived logs "ignoring uplink tracked interface weight due to SYNC group", and its state dump
# lists the interface with weight 0, which means that a link failure causes the FAULT state. In
# fact the failure only lowers the priority of that one instance. The instance stays MASTER, and a
# backup cannot take over the group, because it loses the election of the other instance.
#
# Workaround: remove the weight, or track the interface in the sync group.
#
# Seen with keepalived 1:2.2.7-1+b2 of Debian 12:
#   logged as ignored: yes, state: MASTER, priority: 100
# Needs root and network namespaces; all traffic stays inside them.
set -eu
tmp=$(mktemp -d)
ns=find$$ pid=
finish() {
	if [ -n "$pid" ]; then
		kill "$pid" || true
		wait "$pid" || true
	fi
	ip netns del "$ns" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download keepalived=1:2.2.7-1+b2 \
	libglib2.0-0 libnftnl11 libnl-3-200 libnl-genl-3-200 libsnmp40 libwrap0 libsensors5 libpci3 \
	libperl5.36 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
cat >"$tmp/conf" <<'END'
vrrp_sync_group both {
	group {
		first
		second
	}
}
vrrp_instance first {
	interface lan
	virtual_router_id 1
	priority 150
	track_interface {
		uplink weight -50
	}
	virtual_ipaddress {
		192.0.2.101
	}
}
vrrp_instance second {
	interface lan
	virtual_router_id 2
	priority 150
	virtual_ipaddress {
		192.0.2.102
	}
}
END
ip netns add "$ns"
for link in lan uplink; do
	ip -n "$ns" link add "$link" up type veth peer name "$link-peer"
	ip -n "$ns" link set "$link-peer" up
done
ip -n "$ns" addr add 192.0.2.1/24 dev lan
ip netns exec "$ns" env LD_LIBRARY_PATH="$libraries" "$tmp/root/usr/sbin/keepalived" -Pnl \
	-f "$tmp/conf" -p "$tmp/pid" -r "$tmp/vrrp.pid" >"$tmp/log" 2>&1 &
pid=$!
await() { # argument: a pattern for the log
	for _ in $(seq 60); do
		grep -qE "$1" "$tmp/log" && return
		sleep 1
	done
	cat "$tmp/log"
	exit 1
}
await '\(first\) Entering MASTER'
ip -n "$ns" link set uplink down
await '\(first\) (Changing effective priority|Entering FAULT)'
sleep 5
ignored=no
grep -q 'ignoring uplink tracked interface weight' "$tmp/log" && ignored=yes
state=$(sed -n 's/.*(first) Entering \([A-Z]*\).*/\1/p' "$tmp/log" | tail -1)
priority=$(sed -n 's/.*(first) Changing effective priority from 150 to //p' "$tmp/log")
got="logged as ignored: $ignored, state: $state, priority: $priority"
echo "$got"
[ "$got" = "logged as ignored: yes, state: MASTER, priority: 100" ] || {
	echo "keepalived behaves differently now"
	exit 1
}
