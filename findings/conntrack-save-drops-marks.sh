#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `conntrack -L -o save` leaves out the mark of a connection, so what `conntrack -R` restores has none.
#
# The two are made for each other: the one prints connections as options of conntrack, the other reads them, and conntrack(8) copies "all entries" so. A user who
# hands the connections of a firewall over to its standby by them sees the same list there: addresses, translation, state, zone. But each mark is 0, and
# `conntrack -R` ends with 0. Where the mark picks the uplink (`ct mark` or CONNMARK, `ip rule fwmark`), each connection that was alive before the failover now leaves
# by the default route with the wrong sender, and hangs; new ones work, so a test of the failover with a new connection finds nothing.
# Save once for each mark, and add it: conntrack -L -m 7 -o save | sed 's/$/ -m 7/' | conntrack -R -
#
# Seen with conntrack 1:1.4.7-1+b2 of Debian 12 on Linux 6.18:
#   at first: mark=7 zone=5, restored: mark=0 zone=5, restored with the mark added: mark=7 zone=5
# Needs root and network namespaces; nothing leaves the two that it makes.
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
ct() { # NAMESPACE OPTION...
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
