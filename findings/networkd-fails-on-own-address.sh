#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# systemd-networkd gives an interface up because the address that it is to set is there already.
#
# An administrator has typed `ip addr add 192.0.2.1/24 dev X` to get a machine back onto its network, then writes the same address into a .network
# file and starts networkd. One would swear that it finds its work done. But `ip` sets no broadcast address unless told to (`brd +`), networkd
# does, and with that difference it asks for the same address 65535 times on end, says "Numerical result out of range", and the interface has
# "failed": nothing else of the file (routes, DNS, further addresses) is set. In most starts, that is, not in all: it depends on a random number.
# With another address there, or none, all is well. Remove the address before the start, or add it with `brd +`.
#
# Seen with systemd 252.39-1~deb12u2 of Debian 12 on Linux 6.18:
#   192.0.2.1/24: failed in some of 10 starts
#   192.0.2.1/24 brd +: failed in none of 10 starts
#   192.0.2.2/24: failed in none of 10 starts
# Needs root and network namespaces; nothing leaves the one that it makes.
set -eu
tmp=$(mktemp -d)
ns=find$$
finish() {
	ip netns del "$ns" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root" "$tmp/run"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download systemd=252.39-1~deb12u2 libsystemd-shared=252.39-1~deb12u2 libapparmor1=3.0.8-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
networkd=$tmp/root/lib/systemd/systemd-networkd
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
LD_LIBRARY_PATH=$libraries "$tmp/root/bin/networkctl" --version | head -1 || true

start() { # ADDRESS...: what becomes of an interface that has it when networkd starts
	local state=''
	rm -rf "$tmp"/run/*
	mkdir -p "$tmp/run/systemd/network" "$tmp/run/systemd/netif"
	printf '[Match]\nName=eth0\n[Network]\nLinkLocalAddressing=no\nIPv6AcceptRA=no\nAddress=192.0.2.1/24\n' >"$tmp/run/systemd/network/a.network"
	chown -R 65534:65534 "$tmp/run/systemd"
	ip netns add "$ns"
	ip -n "$ns" link add eth0 type veth peer name peer
	ip -n "$ns" link set peer up
	ip -n "$ns" link set eth0 up
	ip -n "$ns" addr add "$@" dev eth0
	# A /run of its own; as the user and with the rights that its unit gives it. With a read-only /sys it does not wait for udev.
	LD_LIBRARY_PATH=$libraries ip netns exec "$ns" sh -c "mount --bind $tmp/run /run && mount -o remount,ro,bind /sys && exec setpriv \
		--reuid=65534 --regid=65534 --clear-groups --inh-caps=+net_admin,+net_raw --ambient-caps=+net_admin,+net_raw $networkd" >"$tmp/log" 2>&1 &
	for _ in $(seq 200); do
		state=$(sed -n 's/^ADMIN_STATE=\(configured\|failed\)$/\1/p' "$tmp"/run/systemd/netif/links/* 2>/dev/null | head -1)
		[ -z "$state" ] || break
		sleep 0.1
	done
	kill $!
	wait $! || true
	ip netns del "$ns"
	echo "${state:-neither}"
}
look() {
	local failed=none
	for _ in $(seq 10); do
		if [ "$(start "$@")" = failed ]; then
			[ $failed = some ] || grep -h 'Failed to' "$tmp/log" >&2
			failed=some
		fi
	done
	echo "$*: failed in $failed of 10 starts"
}
got=$(look 192.0.2.1/24; look 192.0.2.1/24 brd +; look 192.0.2.2/24)
echo "$got"
[ "$got" = "192.0.2.1/24: failed in some of 10 starts
192.0.2.1/24 brd +: failed in none of 10 starts
192.0.2.2/24: failed in none of 10 starts" ] || { echo "it behaves otherwise now"; exit 1; }
