#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# fence_virsh reports a successful power-off for a guest that is suspended to RAM, and does not stop
# that guest.
#
# The agent knows five states that mean "on" and takes every other answer of virsh for "off". The
# fencing library sends no command to a machine that already reads "off". The guest keeps its
# memory, and continues where it was when it wakes up.
#
# Workaround: do not accept "Already OFF" as a confirmation, or disable suspension in the guest.
#
# Seen with fence-agents 4.12.1-1 and the test driver of libvirt 9.0.0:
#   virsh: pmsuspended; agent: Success: Already OFF; commands: domstate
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
cat >"$tmp/host.xml" <<EOF
<node><domain type="test" xmlns:test="http://libvirt.org/schemas/domain/test/1.0">
<name>guest</name><memory>65536</memory><os><type>hvm</type></os><test:runstate>7</test:runstate>
</domain></node>
EOF
export LIBVIRT_DEFAULT_URI=test://$tmp/host.xml

said=$("$tmp/root/usr/sbin/fence_virsh" --action off --plug guest --ip localhost --username fence \
	--ssh-path "$tmp/ssh" --identity-file "$tmp/ssh" --verbose 2>"$tmp/log")
commands=$(sed -n 's/.*Sent: virsh \([a-z]*\).*/\1/p' "$tmp/log" | xargs)
got="virsh: $(virsh domstate guest); agent: $said; commands: $commands"
echo "$got"
[ "$got" = "virsh: pmsuspended; agent: Success: Already OFF; commands: domstate" ] ||
	{ echo "it behaves otherwise now"; exit 1; }
