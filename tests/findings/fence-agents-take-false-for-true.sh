#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# A ClusterLabs fence agent enables missing_as_off when that parameter is set to "false".
#
# The library accepts "false" on standard input and stores the switch with the value "0", but the
# agents only test whether a switch is present. fence_virsh then reports a successful power-off for
# a guest that the host does not have, such as one that has migrated. Without the parameter, the
# same call fails, as it should.
#
# Workaround: omit a boolean parameter instead of setting it to false.
#
# Seen with fence-agents 4.12.1-1 and the test driver of libvirt 9.0.0:
#   unset: exit 1; false: Success: Already OFF, exit 0
# Needs python3-pexpect, python3-pycurl and the libraries of libvirt. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download fence-agents=4.12.1-1 \
	libvirt-clients=9.0.0-4+deb12u2 libvirt0=9.0.0-4+deb12u2 libyajl2=2.1.0-3+deb12u2 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(echo "$tmp"/root/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH PATH=$tmp/root/usr/bin:$PATH PYTHONPATH=$tmp/root/usr/share/fence

# In place of a login to the host, the agent gets a local shell with the real virsh.
printf '#!/bin/sh\nPS1="[EXPECT]# " exec sh -i\n' >"$tmp/ssh"
chmod +x "$tmp/ssh"
export LIBVIRT_DEFAULT_URI=test:///default

power_off() {
	printf '%s\n' action=off plug=elsewhere ip=localhost username=fence "ssh_path=$tmp/ssh" \
		"identity_file=$tmp/ssh" "$@" | "$tmp/root/usr/sbin/fence_virsh"
}
got=$(
	set +e
	power_off
	echo -n "unset: exit $?; "
	said=$(power_off missing_as_off=false)
	echo "false: $said, exit $?"
)
echo "$got"
[ "$got" = "unset: exit 1; false: Success: Already OFF, exit 0" ] ||
	{ echo "it behaves otherwise now"; exit 1; }
