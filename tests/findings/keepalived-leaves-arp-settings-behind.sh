#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# After a clean stop, keepalived leaves the ARP settings that use_vmac made on the parent interface.
#
# keepalived sets arp_ignore and arp_filter to 1 on the interface below its macvlan interface. It
# deletes the macvlan interface when it stops, but the settings remain. The node then answers ARP
# differently from how it will after its next boot.
#
# Workaround: reset both sysctls after stopping keepalived.
#
# Seen with keepalived 1:2.2.7-1+b2 of Debian 12, as arp_ignore and arp_filter:
#   before: 0 0; running: 1 1; stopped with exit 0: 1 1
# Needs root and namespaces; all traffic stays inside them.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download keepalived=1:2.2.7-1+b2 \
	libglib2.0-0 libnftnl11 libnl-3-200 libnl-genl-3-200 libsnmp40 libwrap0 libsensors5 libpci3 \
	libperl5.36 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
cat >"$tmp/conf" <<'END'
vrrp_instance web {
	interface lan
	virtual_router_id 51
	use_vmac
	virtual_ipaddress {
		192.0.2.100/24
	}
}
END
cat >"$tmp/run" <<'END'
set -eu
cd "$1"
ip link add lan up type veth peer name lan-peer
ip link set lan-peer up
ip addr add 192.0.2.1/24 dev lan
settings() { cat /proc/sys/net/ipv4/conf/lan/arp_{ignore,filter} | paste -sd' '; }
echo -n "before: $(settings); "
root/usr/sbin/keepalived -Pnl -f "$1/conf" -p "$1/pid" -r "$1/vrrp.pid" >log 2>&1 &
until grep -qs 'Entering MASTER' log; do sleep 0.5; done
echo -n "running: $(settings); "
kill $!
status=0
wait $! || status=$?
echo "stopped with exit $status: $(settings)"
END
libraries=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
got=$(LD_LIBRARY_PATH=$libraries timeout -s KILL 60 \
	unshare --net --pid --kill-child --mount-proc bash "$tmp/run" "$tmp")
echo "$got"
[ "$got" = "before: 0 0; running: 1 1; stopped with exit 0: 1 1" ] || {
	echo "keepalived behaves differently now"
	exit 1
}
