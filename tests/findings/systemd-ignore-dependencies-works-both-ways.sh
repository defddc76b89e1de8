#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# With `systemctl stop --job-mode=ignore-dependencies`, other jobs stop waiting for this job too.
#
# The option is the usual way to stop a unit during a shutdown without waiting for its turn. But the
# units in its After= list, such as D-Bus or a database, are then free to stop while it is still
# stopping, although their own jobs are ordinary ones.
#
# Workaround: signal the service with `systemctl kill`, or order another unit after the same units.
#
# Seen with systemd 252.39-1~deb12u2 of Debian 12; the state of db at the end of the stop of app:
#   replace: active
#   ignore-dependencies: inactive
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
	for mode in replace ignore-dependencies; do
		run=(systemd-run --user --quiet -p DefaultDependencies=no)
		"${run[@]}" --unit=db-$mode sleep 60
		"${run[@]}" --unit=app-$mode -p After=db-$mode.service -p "StandardOutput=file:$tmp/$mode" \
			-p 'ExecStop=/bin/sleep 2' -p "ExecStop=-$tmp/root/bin/systemctl --user is-active db-$mode" sleep 60
		systemctl --user stop --no-block --job-mode=$mode app-$mode
		systemctl --user stop db-$mode app-$mode
		echo "$mode: $(cat "$tmp/$mode")"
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
[ "$got" = 'replace: active
ignore-dependencies: inactive' ] || { echo "it behaves otherwise now"; exit 1; }
