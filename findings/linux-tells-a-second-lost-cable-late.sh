#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Linux: when a switch fails that two network cards are connected to, the second card is known to be without a link almost a second after the first.
#
# A program that listens to the kernel for lost cables (netlink, as `ip monitor`, NetworkManager, keepalived and teamd do) hears of one within milliseconds. But if any link of
# the machine has changed in the second before, it hears of the next one only when that second is over, though the driver told the kernel at once; `ip link` shows
# a working link as long. So a bond of two cards, or a cluster that moves a service by such news, reacts to the failure that takes both as if the second one
# still worked. ARP monitoring, or heartbeats of one's own, do not wait.
# In tests it hides: an ordinary veth pair counts as urgent, since its ends have different indexes, and is told at once. With the same index at both
# ends, as here, it is treated as a network card is.
#
# Seen with Linux 6.18 and iproute2 6.1.0-3 of Debian 12:
#   alone: at once; 0.1 s after another one: late; the same, ends with different indexes: at once
# Needs root. All links are in network namespaces of their own.
set -eu
tmp=$(mktemp -d)
here=find$$-here there=find$$-there
trap 'ip netns del $here 2>/dev/null; ip netns del $there 2>/dev/null; rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download iproute2=6.1.0-3 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/root"
ip() { "$tmp/root/bin/ip" "$@"; }

lost() { # INDEX-THERE [OTHER]: how late it is known that the cable of `one` is out, 0.1 s after that of `two` if OTHER is given
	local listener at told
	ip netns add $here
	ip netns add $there
	ip link add one index 101 netns $here type veth peer name one index "$1" netns $there
	ip link add two index 102 netns $here type veth peer name two index "$(($1 + 1))" netns $there
	for end in $here $there; do ip -n "$end" link set one up; ip -n "$end" link set two up; done
	sleep 3 # nothing has changed for a second then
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
