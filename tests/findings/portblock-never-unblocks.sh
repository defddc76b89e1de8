#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On Debian 12, the OCF agent portblock reports a successful unblock but leaves the port blocked.
#
# The agent looks for its rule in the output of `iptables -n -L`, with a pattern that contains the
# protocol's name. iptables 1.8.9 prints the protocol's number there. The agent concludes that no
# rule exists, removes nothing, and exits with 0. Its monitor action succeeds too.
#
# Workaround: set IPTABLES to a wrapper that replaces the number with the name.
#
# Seen with resource-agents 1:4.12.0-2 and iptables 1.8.9-2:
#   unblock: exit 0; monitor: exit 0; DROP rules left: 1
# Needs root and namespaces, and the libraries of iptables. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download resource-agents=1:4.12.0-2 iptables=1.8.9-2 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
export OCF_ROOT=$tmp/root/usr/lib/ocf HA_RSCTMP=$tmp HA_LOGFACILITY=none IPTABLES=$tmp/root/usr/sbin/iptables-nft
XTABLES_LIBDIR=$(echo "$tmp"/root/usr/lib/*/xtables)
export XTABLES_LIBDIR OCF_RESKEY_protocol=tcp OCF_RESKEY_portno=5432 OCF_RESKEY_ip=192.0.2.1

# shellcheck disable=SC2016 # the inner shell expands the variables
got=$(unshare --net bash -c '
	agent() { OCF_RESOURCE_INSTANCE=$1 OCF_RESKEY_action=$1 "$OCF_ROOT/resource.d/heartbeat/portblock" "$2" >&2; }
	agent block start
	agent unblock start; echo -n "unblock: exit $?; "
	agent unblock monitor; echo -n "monitor: exit $?; "
	"$IPTABLES" -n -L INPUT >&2
	echo "DROP rules left: $("$IPTABLES" -S INPUT | grep -c DROP)"')
echo "$got"
[ "$got" = "unblock: exit 0; monitor: exit 0; DROP rules left: 1" ] || { echo "it behaves otherwise now"; exit 1; }
