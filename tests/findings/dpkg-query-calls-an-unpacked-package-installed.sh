#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# While dpkg unpacks an upgrade, dpkg-query can report the package as installed and configured,
# after it has already reported it as half installed or unpacked.
#
# dpkg-query takes no lock. It reads the status file, and then the journal in updates/. When dpkg
# exits, it merges the journal into a new status file and deletes it. A query that spans this moment
# combines the old status file with an empty journal. A cluster manager that waits for the end of an
# upgrade then starts the service before the package's postinst has run.
#
# Workaround: believe "installed" only if a second query says so too.
#
# Seen with dpkg 1.21.23, after a few attempts:
#   installed half-installed unpacked installed
# Needs root. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download dpkg=1.21.23 >/dev/null
dpkg-deb -x dpkg_*.deb tools
export PATH=$tmp/tools/usr/bin:$PATH

fields='Version: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n'
mkdir -p app/DEBIAN root/var/lib/dpkg/{info,updates}
printf 'Package: app\n%b' "$fields" >app/DEBIAN/control
dpkg-deb --build app app.deb >/dev/null
# The status file has as many packages as that of a desktop.
for i in $(seq 2000); do
	printf 'Package: p%d\nStatus: install ok installed\n%b\n' "$i" "$fields"
	: >"root/var/lib/dpkg/info/p$i.list"
done >root/var/lib/dpkg/status
change() { dpkg --root="$tmp/root" --log=/dev/null "$@" >/dev/null; }
query() { dpkg-query --admindir=root/var/lib/dpkg -Wf '${db:Status-Status}\n' app; }

change --install app.deb
for _ in $(seq 200); do
	change --unpack app.deb &
	seen=$(while kill -0 $! 2>/dev/null; do query; done | uniq | xargs)
	wait
	if [[ $seen == *' installed' && $(query) == unpacked ]]; then
		echo "$seen"
		exit
	fi
	change --configure app
done
echo 'it behaves otherwise now'
exit 1
