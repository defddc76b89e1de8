#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# If two network interfaces lose their carrier together, as when a switch fails, Linux reports the
# second loss almost a second late.
#
# Programs that watch links through netlink (`ip monitor`, NetworkManager, keepalived, teamd)
# normally learn of a lost carrier within milliseconds. However, the kernel processes such changes
# at most once per second for the whole machine, even if the driver reports them at once. Until
# then, `ip link` also shows the link as up. A bond or a cluster manager that relies on these
# notifications therefore acts as if the second interface still worked. ARP monitoring and
# heartbeats are not affected.
#
# Tests with ordinary veth pairs miss the delay: their two ends have different interface indexes,
# which makes the kernel treat a change as urgent. This script gives both ends the same index, so
# that they behave like a physical interface.
#
# Seen with Linux 6.18 and iproute2 6.1.0-3 of Debian 12:
#   alone: at once; 0.1 s after another one: late; the same, ends with different indexes: at once
# Needs root. All links are in network namespaces of their own.
set -eu
tmp=$(mktemp -d)
here=find$$-here there=find$$-there
trap 'ip netns del $here 2>/dev/null || true; ip netns del $there 2>/dev/null || true; rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download iproute2=6.1.0-3 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/root"
ip() { "$tmp/root/bin/ip" "$@"; }

# Arguments: PEER_INDEX [OTHER]. Reports how late the carrier loss of interface `one` is announced.
# With OTHER, interface `two` loses its carrier 0.1 s earlier.
lost() {
	local listener at told
	ip netns add $here
	ip netns add $there
	ip link add one index 101 netns $here type veth peer name one index "$1" netns $there
	ip link add two index 102 netns $here type veth peer name two index "$(($1 + 1))" netns $there
	for end in $here $there; do ip -n "$end" link set one up; ip -n "$end" link set two up; done
	sleep 3 # let the kernel's one-second rate limit expire
	"$tmp/root/bin/ip" -n $here -ts monitor link >"$tmp/log" &
	listener=$!
	sleep 0.5
	[ $# = 1 ] || { ip -n $there link set two down; sleep 0.1; }
	at=$(date +%s%N)
	ip -n $there link set one down
	until grep -q 'one.*NO-CARRIER' "$tmp/log"; do sleep 0.01; done
	told=$(date -d "$(sed -n 's/^\[\([^]]*\)\].* one.*NO-CARRIER.*/\1/p' "$tmp/log" | head -n 1)" +%s%N)
	kill $listener
	ip netns del $here
	ip netns del $there
	if [ $(((told - at) / 1000000)) -lt 400 ]; then echo at once; else echo late; fi
}
got="alone: $(lost 101); 0.1 s after another one: $(lost 101 two); the same, ends with different indexes: $(lost 201 two)"
echo "$got"
[ "$got" = "alone: at once; 0.1 s after another one: late; the same, ends with different indexes: at once" ] || { echo "it behaves otherwise now"; exit 1; }
