#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Debian's SELinux policy has a domain for DRBD's tools, in which they cannot reach DRBD.
#
# drbdsetup uses generic netlink. The domain drbd_t may create only the older, unspecific class of
# netlink sockets. A service without a policy of its own runs as initrc_t, which is unconfined, but
# its drbdsetup enters drbd_t and fails. The same command works in root's shell, which has no such
# transition.
#
# Workaround: run the service as unconfined_t.
#
# Seen with selinux-policy-default 2:2.20221101-9 of Debian 12:
#   drbdsetup from initrc_t: drbd_t
#   drbdsetup from unconfined_t: no transition
#   drbd_t may create: netlink_route_socket netlink_socket
# The script queries the compiled policy, so it needs no SELinux in the kernel. Needs Debian's
# python3 and bzip2.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download selinux-policy-default=2:2.20221101-9 policycoreutils=3.4-1 \
	secilc=3.4-1 libsepol2=3.4-2.1 setools=4.4.1-2 python3-setools=4.4.1-2 python3-networkx=2.8.8-1 >/dev/null
for deb in *.deb; do dpkg-deb -x "$deb" root; done
for module in root/usr/share/selinux/default/*.pp.bz2; do
	bzcat "$module" | root/usr/libexec/selinux/hll/pp >"$(basename "$module").cil"
done
root/usr/bin/secilc -M true -N -o policy -f contexts ./*.cil
label=$(awk -F: '/^.usr.sbin.drbdsetup/ { print $3 }' contexts)

query() { PYTHONPATH=root/usr/lib/python3/dist-packages /usr/bin/python3 root/usr/bin/sesearch policy "$@"; }
got=$(
	for domain in initrc_t unconfined_t; do
		target=$(query -T -s $domain -t "$label" -c process | sed 's/.* //; s/;//')
		echo "drbdsetup from $domain: ${target:-no transition}"
	done
	echo "drbd_t may create: $(query -A -s drbd_t -p create | grep -o 'netlink[a-z_]*' | sort -u | xargs)"
)
echo "$got"
[ "$got" = "drbdsetup from initrc_t: drbd_t
drbdsetup from unconfined_t: no transition
drbd_t may create: netlink_route_socket netlink_socket" ] || { echo "it behaves otherwise now"; exit 1; }
