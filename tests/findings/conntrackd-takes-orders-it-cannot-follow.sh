#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# With Debian's default configuration, conntrackd replicates nothing but reports success.
#
# Firewall pairs use conntrackd so that connections survive a failover. Its script
# `primary-backup.sh`, which keepalived or a cluster manager calls, commits the replicated
# connections to the kernel (-c), flushes the caches (-f), resynchronizes with the kernel (-R) and
# sends a bulk update to the peer (-B). The script logs an error if a command fails. The packaged
# configuration only collects statistics (`Stats`), so there is no cache and no peer. All four
# commands nevertheless exit with 0 and print nothing, and both nodes look healthy until the first
# failover drops every connection.
#
# Workaround: check `conntrackd -s`, which prints "cache internal" only if the daemon replicates.
#
# Seen with conntrackd 1:1.4.7-1+b2 of Debian 12 on Linux 6.18:
#   -c 0, -f 0, -R 0, -B 0, words: 0, tables of copies: 0
# Needs root and a network namespace.
set -eu
tmp=$(mktemp -d)
ns=find$$
finish() {
	[ ! -s "$tmp/pid" ] || kill "$(cat "$tmp/pid")" 2>/dev/null || true
	ip netns del "$ns" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download conntrackd=1:1.4.7-1+b2 libnetfilter-conntrack3=1.0.9-3 libnetfilter-queue1=1.0.5-3 \
	libnetfilter-cthelper0=1.0.1-1 libnfnetlink0=1.0.2-2 libmnl0=1.0.4-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH
ip netns add "$ns"
# Use the packaged configuration, but with temporary paths and without systemd notification.
sed "s:/var/lock/:$tmp/:; s:/var/run/:$tmp/:; s/Systemd on/Systemd off/; s/^\(\s*\)LogFile on/\1LogFile off/; s/Syslog on/Syslog off/; /Backlog/d" "$tmp/root/etc/conntrackd/conntrackd.conf" >"$tmp/conf"
ctd() { ip netns exec "$ns" "$tmp/root/usr/sbin/conntrackd" -C "$tmp/conf" "$@"; }
ctd >"$tmp/log" 2>&1 &
echo $! >"$tmp/pid"
for _ in $(seq 100); do [ ! -S "$tmp/conntrackd.sock" ] || break; sleep 0.1; done

got=
for order in -c -f -R -B; do
	code=0
	ctd $order >>"$tmp/said" 2>&1 || code=$?
	got+="$order $code, "
done
got+="words: $(wc -w <"$tmp/said"), tables of copies: $(ctd -s | grep -c 'cache internal' || true)"
echo "$got"
[ "$got" = "-c 0, -f 0, -R 0, -B 0, words: 0, tables of copies: 0" ] || { echo "it behaves otherwise now"; exit 1; }
