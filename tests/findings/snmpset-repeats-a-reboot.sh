#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# One `snmpset` can reboot the outlet of a PDU twice, and report success.
#
# SNMP uses UDP. After one second without a reply, snmpset resends its request, up to five times.
# The packets are identical, including the request ID, but Net-SNMP, which many devices run,
# executes each of them. If the PDU is slow or its reply is lost, the outlet is therefore
# power-cycled again while the server boots. snmpset prints one result and exits with 0.
#
# Workaround: send commands with `-r 0 -t 30` and query the state afterwards. Alternatively, send
# only idempotent commands (off, then on), as fence_apc_snmp does.
#
# Seen with snmp and snmpd 5.9.3+dfsg-2+deb12u1 of Debian 12, an outlet that needs 1.5 s:
#   snmpset: exit 0, rebooted more than once
#   snmpset -r 0 -t 30: exit 0, rebooted once
# Needs root, for a network namespace of its own.
set -eu
tmp=$(mktemp -d)
ns=find$$
daemon=
finish() {
	[ -z "$daemon" ] || kill $daemon 2>/dev/null || true
	ip netns del "$ns" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download snmp=5.9.3+dfsg-2+deb12u1 snmpd=5.9.3+dfsg-2+deb12u1 libsnmp40=5.9.3+dfsg-2+deb12u1 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH MIBS='' SNMPCONFPATH=$tmp SNMP_PERSISTENT_DIR=$tmp/state

# The OID that controls an outlet of an APC PDU. The value 3 means "reboot immediately".
outlet=.1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.1
cat >"$tmp/outlet" <<END
#!/bin/sh
if [ "\$1" = -s ]; then
	sleep 1.5
	echo "\$4" >>$tmp/orders
else
	printf '%s\ninteger\n1\n' "\$2"
fi
END
chmod +x "$tmp/outlet"
printf 'rwcommunity private 127.0.0.1\npass %s %s\n' $outlet "$tmp/outlet" >"$tmp/strip.conf"
ip netns add "$ns"
ip -n "$ns" link set lo up
ip netns exec "$ns" "$tmp/root/usr/sbin/snmpd" -f -Lf "$tmp/log" -C -c "$tmp/strip.conf" udp:127.0.0.1:161 &
daemon=$!
ask() { # arguments: PROGRAM OPTION...
	local program=$1
	shift
	ip netns exec "$ns" "$tmp/root/usr/bin/$program" -v 2c -c private "$@" >>"$tmp/log" 2>&1
}
for _ in $(seq 20); do ask snmpget 127.0.0.1 $outlet && break; done

# Sends one reboot command with the given snmpset options, and reports how often it was executed.
run_case() {
	local code=0 times
	: >"$tmp/orders"
	ask snmpset "$@" 127.0.0.1 $outlet i 3 || code=$?
	ask snmpget -r 0 -t 30 127.0.0.1 $outlet # waits until all earlier requests are processed
	times=$(grep -c '^3$' "$tmp/orders")
	echo "snmpset${*:+ $*}: exit $code, rebooted $([ "$times" = 1 ] && echo once || echo more than once)"
}
got=$(run_case; run_case -r 0 -t 30)
echo "$got"
[ "$got" = "snmpset: exit 0, rebooted more than once
snmpset -r 0 -t 30: exit 0, rebooted once" ] || { echo "it behaves otherwise now"; exit 1; }
