#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# BIRD keeps the routes of an FRR peer after the session has ended, although neither side has
# enabled graceful restart.
#
# By default, both daemons only help a restarting neighbour, and FRR shows its mode as "Helper*".
# FRR nevertheless lists its address families in the capability for long-lived graceful restart,
# with a stale time of 0. When the hold timer expires, BIRD therefore keeps using the routes for
# FRR's restart time, which is 120 s by default.
#
# Workaround: `bgp graceful-restart-disable` in FRR, or `graceful restart off` in BIRD.
#
# Seen with frr 8.4.4-1.1~deb12u2 and bird2 2.0.12-7, 10 s after the end of the session:
#   defaults: route kept; graceful-restart-disable: route removed
# Needs root and namespaces; all traffic stays inside them.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download frr=8.4.4-1.1~deb12u2 \
	bird2=2.0.12-7 libyang2 libjson-c5 libc-ares2 libunwind8 libssh-gcrypt-4 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
cat >"$tmp/run" <<'END'
set -eu
mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/tmp
ip netns add node
ip link add lan up type veth peer name lan netns node
ip addr add 192.0.2.1/24 dev lan
ip -n node addr add 192.0.2.2/24 dev lan
ip -n node link set lan up
cat >/run/bird.conf <<'BIRD'
router id 192.0.2.1;
protocol device {}
protocol bgp { local as 65000; neighbor 192.0.2.2 as 65001; hold time 6;
	ipv4 { import all; export none; }; }
BIRD
cat >/run/bgpd.conf <<FRR
router bgp 65001
 bgp router-id 192.0.2.2
 no bgp ebgp-requires-policy
 no bgp network import-check
 $2
 neighbor 192.0.2.1 remote-as 65000
 address-family ipv4 unicast
  network 198.51.100.1/32
FRR
"$1/usr/sbin/bird" -c /run/bird.conf -s /run/bird.ctl
ip netns exec node "$1/usr/lib/frr/bgpd" --no_zebra --skip_runas -f /run/bgpd.conf \
	-i /run/bgpd.pid --vty_socket /run -P 0 >&2 &
root=$1
shows() { "$root/usr/sbin/birdc" -s /run/bird.ctl show "$1" | grep -q "$2"; }
until shows route 198.51.100.1; do sleep 0.5; done
ip -n node addr flush dev lan # the node falls silent, but the link stays up
while shows protocols Established; do sleep 0.5; done
sleep 10
if shows route 198.51.100.1; then echo route kept; else echo route removed; fi
END
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
observe() { # argument: a line for FRR's configuration
	LD_LIBRARY_PATH=$libraries timeout -s KILL 120 \
		unshare --mount --net --pid --kill-child bash "$tmp/run" "$tmp/root" "$1"
}
got="defaults: $(observe ''); graceful-restart-disable: $(observe 'bgp graceful-restart-disable')"
echo "$got"
[ "$got" = "defaults: route kept; graceful-restart-disable: route removed" ] || {
	echo "the daemons behave differently now"
	exit 1
}
