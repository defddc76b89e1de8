#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# systemd-networkd fails to configure an interface that already has the configured address.
#
# An administrator runs `ip addr add 192.0.2.1/24 dev X` to restore connectivity, puts the same
# address into a .network file, and starts networkd. Unlike networkd, `ip` sets no broadcast address
# by default. Because of this difference, networkd requests the address 65535 times, logs "Numerical
# result out of range" and marks the interface as "failed". The rest of the file (routes, DNS,
# further addresses) is not applied. The failure depends on a random number and occurs in most
# starts. It does not occur if the interface has a different address or none.
#
# Workaround: remove the address before starting networkd, or add it with `brd +`.
#
# Seen with systemd 252.39-1~deb12u2 of Debian 12 on Linux 6.18:
#   192.0.2.1/24: failed in some of 10 starts
#   192.0.2.1/24 brd +: failed in none of 10 starts
#   192.0.2.2/24: failed in none of 10 starts
# Needs root and network namespaces; all traffic stays inside one.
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

# Adds the given address to an interface, starts networkd, and prints the interface's state.
start() {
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
	# Run networkd with a private /run, and with the user and capabilities of its unit. A
	# read-only /sys keeps it from waiting for udev.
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
run_case() {
	local failed=none
	for _ in $(seq 10); do
		if [ "$(start "$@")" = failed ]; then
			[ $failed = some ] || grep -h 'Failed to' "$tmp/log" >&2
			failed=some
		fi
	done
	echo "$*: failed in $failed of 10 starts"
}
got=$(run_case 192.0.2.1/24; run_case 192.0.2.1/24 brd +; run_case 192.0.2.2/24)
echo "$got"
[ "$got" = "192.0.2.1/24: failed in some of 10 starts
192.0.2.1/24 brd +: failed in none of 10 starts
192.0.2.2/24: failed in none of 10 starts" ] || { echo "it behaves otherwise now"; exit 1; }
