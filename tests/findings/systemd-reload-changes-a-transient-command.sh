#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `systemctl daemon-reload` changes the arguments of a transient unit if they contain a semicolon.
#
# systemd keeps the command that it has received over D-Bus in memory, and also writes it to a unit
# file, with a backslash before each semicolon. A reload reads that file, and keeps the backslash.
# A shell script in ExecStop= therefore works in a test, and does something else once any package
# has been upgraded. Cluster managers use such units to order their resources at shutdown.
#
# Workaround: join the commands with `&&`, or put the script into a file.
#
# Seen with systemd 252.39-1~deb12u2 of Debian 12:
#   without a reload: one;two one&&two
#   after a reload: one\;two one&&two
# Needs root and cgroup2. A user instance of systemd runs in its own namespaces and cgroup.
set -eu
if [ "${1:-}" = inside ]; then
	tmp=$2
	mount -t tmpfs tmpfs /run
	mount -t tmpfs tmpfs /sys/fs
	mount --mkdir -t cgroup2 cgroup2 /sys/fs/cgroup
	mkdir -p /run/systemd/system /run/user
	export HOME=$tmp XDG_RUNTIME_DIR=/run/user SYSTEMD_UNIT_PATH=$tmp/root/usr/lib/systemd/user:
	"$tmp/root/lib/systemd/systemd" --user --unit=paths.target >"$tmp/log" 2>&1 &
	for _ in $(seq 100); do [ -S /run/user/systemd/private ] || sleep 0.1; done
	for when in without after; do
		systemd-run --user --quiet --unit=$when --remain-after-exit -p Type=oneshot \
			-p DefaultDependencies=no -p "StandardOutput=file:$tmp/$when" \
			-p 'ExecStop=/bin/echo "one;two" "one&&two"' /bin/true
		[ $when = without ] || systemctl --user daemon-reload
		systemctl --user stop $when
		echo "$when a reload: $(cat "$tmp/$when")"
	done
	exit
fi

tmp=$(mktemp -d)
cgroup=$(findmnt -nft cgroup2 -o TARGET)/finding$$
trap 'rm -rf "$tmp"; find "$cgroup" -depth -type d -delete' EXIT
mkdir "$tmp/deb" "$tmp/root" "$cgroup"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download systemd=252.39-1~deb12u2 \
	libsystemd-shared=252.39-1~deb12u2 libapparmor1=3.0.8-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH PATH=$tmp/root/bin:$tmp/root/usr/bin:$PATH
systemctl --version | sed -n 1p
got=$(echo 0 >"$cgroup/cgroup.procs" &&
	exec unshare --cgroup --pid --fork --mount-proc bash "$0" inside "$tmp")
echo "$got"
[ "$got" = 'without a reload: one;two one&&two
after a reload: one\;two one&&two' ] || { echo "it behaves otherwise now"; exit 1; }
