#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# libvirt's state "shut off (saved)" does not tell whether a guest can resume.
#
# The reason records the last operation, and only in the daemon's memory. It stays "saved" after
# managedsave-remove has deleted the image. After `virsh save` and a restart of the daemon, it is
# "unknown" although the image still restores the running guest.
#
# Workaround: use managed saves only, and read "Managed save" in the output of dominfo.
#
# Seen with libvirt 9.0.0-4+deb12u2 and QEMU 7.2:
#   image removed: shut off (saved); restarted: shut off (unknown); then: running (restored)
# Needs root, qemu-system-x86 and the libraries of libvirt. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download \
	libvirt{0,-clients,-daemon,-daemon-driver-qemu}=9.0.0-4+deb12u2 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
mkdir -p "$tmp"/{etc,var}{,.work}
echo '<domain type="qemu"><name>guest</name><memory unit="MiB">16</memory>
<os><type arch="x86_64">hvm</type></os></domain>' >"$tmp/guest.xml"

cat >"$tmp/inside" <<'END'
mount -t overlay none /usr -o "lowerdir=$1/root/usr:/usr"
for name in etc var; do
	mount -t overlay none /$name -o "lowerdir=/$name,upperdir=$1/$name,workdir=$1/$name.work"
done
mount -t tmpfs none /run
echo libvirt-qemu:x:64055: >>/etc/group
echo libvirt-qemu:x:64055:64055::/:/bin/false >>/etc/passwd
mkdir -p /etc/libvirt
echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
printf '%s\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'namespaces = []' \
	'cgroup_controllers = []' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf
start_daemon() {
	/usr/sbin/libvirtd >/dev/null 2>&1 &
	timeout 60 sh -c 'until virsh list >/dev/null 2>&1; do sleep 0.2; done'
}
state() { virsh -q domstate --reason guest; }
start_daemon
virsh -q "define $1/guest.xml; start guest; managedsave guest; managedsave-remove guest" >/dev/null
printf 'image removed: %s; ' "$(state)"
virsh -q "start guest; save guest $1/image" >/dev/null
kill $!
wait
start_daemon
printf 'restarted: %s; ' "$(state)"
virsh -q restore "$1/image" >/dev/null
printf 'then: %s' "$(state)"
END
got=$(LC_ALL=C unshare --mount --net --pid --mount-proc --kill-child sh -e "$tmp/inside" "$tmp")
echo "$got"
[ "$got" = "image removed: shut off (saved); restarted: shut off (unknown); then: running (restored)" ] ||
	{ echo "it behaves otherwise now"; exit 1; }
