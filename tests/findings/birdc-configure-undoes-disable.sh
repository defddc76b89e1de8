#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `birdc configure` starts a protocol that `birdc disable` has stopped, even if the configuration
# file has not changed.
#
# Scripts for anycast and failover often withdraw a route by disabling its protocol. A routine
# reload of the service then announces the route again, from a node that does not serve the address.
#
# Workaround: derive the route from a fact outside BIRD, such as an address on an interface.
#
# Seen with bird2 2.0.12-7:
#   started: 1 routes; disabled: 0 routes; unchanged file reloaded: 1 routes
# Needs root and namespaces. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download bird2=2.0.12-7 \
	libssh-gcrypt-4 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
cat >"$tmp/conf" <<'END'
router id 192.0.2.1;
protocol static service { ipv4; route 198.51.100.1/32 blackhole; }
END
cat >"$tmp/run" <<'END'
set -eu
cd "$1"
root/usr/sbin/bird -c conf -s ctl
routes_after() {
	root/usr/sbin/birdc -s ctl "$@" >&2
	sleep 2
	echo "$(root/usr/sbin/birdc -s ctl show route | grep -c 198.51.100.1) routes"
}
echo -n "started: $(routes_after show protocols); disabled: $(routes_after disable service); "
echo "unchanged file reloaded: $(routes_after configure)"
END
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
got=$(LD_LIBRARY_PATH=$libraries unshare --net --pid --kill-child bash "$tmp/run" "$tmp")
echo "$got"
[ "$got" = "started: 1 routes; disabled: 0 routes; unchanged file reloaded: 1 routes" ] || {
	echo "BIRD behaves differently now"
	exit 1
}
