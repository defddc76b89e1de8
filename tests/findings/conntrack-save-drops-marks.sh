#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `conntrack -L -o save` omits connection marks, so `conntrack -R` restores connections without
# them.
#
# conntrack(8) recommends this pair of commands for copying "all entries". When it is used to
# transfer a firewall's connections to the standby, the addresses, NAT, state and zone arrive intact
# and `conntrack -R` exits with 0, but every mark is 0. If the mark selects the uplink (`ct mark` or
# CONNMARK with `ip rule fwmark`), existing connections then take the default route with the wrong
# source address and hang. New connections work, so a failover test that opens a new connection
# misses the problem.
#
# Workaround: save the connections of each mark separately, and append the mark:
#
# conntrack -L -m 7 -o save | sed 's/$/ -m 7/' | conntrack -R -
#
# Seen with conntrack 1:1.4.7-1+b2 of Debian 12 on Linux 6.18:
#   at first: mark=7 zone=5, restored: mark=0 zone=5, restored with the mark added: mark=7 zone=5
# Needs root and network namespaces; all traffic stays inside them.
set -eu
tmp=$(mktemp -d)
a=find$$a b=find$$b
finish() {
	ip netns del "$a" 2>/dev/null || true
	ip netns del "$b" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download conntrack=1:1.4.7-1+b2 libnetfilter-conntrack3=1.0.9-3 libnfnetlink0=1.0.2-2 libmnl0=1.0.4-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH
ip netns add "$a"
ip netns add "$b"
ct() { # arguments: NAMESPACE OPTION...
	local where=$1
	shift
	ip netns exec "$where" "$tmp/root/usr/sbin/conntrack" "$@" 2>>"$tmp/log"
}
show() { ct "$1" -L | grep -o 'mark=[0-9]* zone=[0-9]*'; }

ct "$a" -I -p tcp -s 192.0.2.1 -d 198.51.100.1 --sport 40000 --dport 443 --state ESTABLISHED -u ASSURED,SEEN_REPLY -t 600 -m 7 -w 5
ct "$a" -L -o save >"$tmp/saved"
ct "$b" -R "$tmp/saved"
first=$(show "$a") restored=$(show "$b")
ct "$b" -F
ct "$a" -L -m 7 -o save | sed 's/$/ -m 7/' | ct "$b" -R -
got="at first: $first, restored: $restored, restored with the mark added: $(show "$b")"
echo "$got"
[ "$got" = "at first: mark=7 zone=5, restored: mark=0 zone=5, restored with the mark added: mark=7 zone=5" ] || { echo "it behaves otherwise now"; exit 1; }
