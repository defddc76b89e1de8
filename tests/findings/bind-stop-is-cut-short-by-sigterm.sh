#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `rndc stop` returns before named has saved its zones, and a SIGTERM that follows ends the saving.
# The zone file then lacks the last dynamic update, and a file tmp-* may stay in its directory.
#
# Debian's named.service has "ExecStop=/usr/sbin/rndc stop", and systemd sends SIGTERM as soon as
# that command returns. An ordinary `systemctl stop named` therefore takes the same two steps. The
# journal keeps the update, so a zone must be moved or copied together with its .jnl file.
#
# Workaround: run `rndc sync` first, or wait for the process that `rndc stop -p` names.
#
# Seen with bind9 1:9.20.30-1~deb13u1. It is a race, so each way of stopping is tried 10 times:
#   rndc stop: zone file always current; journal always current; no temporary file
#   rndc stop, SIGTERM: zone file outdated; journal always current; temporary file left
# Needs root, iproute2, and Debian's archive keyring.
set -eu
if [ "${1:-}" != --in-namespace ]; then
	tmp=$(mktemp -d)
	trap 'rm -rf "$tmp"' EXIT
	script=$(realpath "$0")
	cd "$tmp"
	mkdir -p lists/partial archives/partial
	: >status
	echo "deb ${MIRROR:-http://deb.debian.org/debian} trixie main" >sources.list
	apt=(apt-get -qq -o APT::Sandbox::User=root -o Dir::Etc::SourceList="$tmp/sources.list"
		-o Dir::Etc::SourceParts=- -o Dir::State::Lists="$tmp/lists" -o Dir::Cache="$tmp"
		-o Dir::State::status="$tmp/status")
	"${apt[@]}" update
	"${apt[@]}" -y -d --no-install-recommends install {bind9,bind9-dnsutils}=1:9.20.30-1~deb13u1
	for package in archives/*.deb; do
		dpkg-deb -x "$package" root
	done
	unshare --net --pid --fork bash "$script" --in-namespace
	exit
fi

ip link set lo up
libraries=$PWD/root/usr/lib/x86_64-linux-gnu
load=("$libraries/ld-linux-x86-64.so.2" --library-path "$libraries")
rndc=("${load[@]}" root/usr/sbin/rndc -k key)
"${load[@]}" root/usr/sbin/tsig-keygen control >key
cat - key >named.conf <<END
options { directory "$PWD/zones"; pid-file none; session-keyfile none; recursion no;
	dnssec-validation no; };
controls { inet 127.0.0.1 allow { localhost; } keys { control; }; };
zone "a.test" { type primary; file "a.zone"; allow-update { localhost; }; };
END

observe() {	# [SIGNAL]
	local zone='always current' journal='always current' rest='no temporary file' pid
	for _ in $(seq 10); do
		rm -rf zones
		mkdir zones
		printf '%s\n' '@ 60 SOA a. a. 1 60 60 60 60' '@ 60 NS a.' >zones/a.zone
		"${load[@]}" root/usr/sbin/named -g -c "$PWD/named.conf" >log 2>&1 &
		pid=$!
		until grep -qs ' running$' log; do
			kill -0 "$pid" || exit 1
			sleep 0.1
		done
		printf '%s\n' 'server 127.0.0.1' 'zone a.test' 'add x.a.test 60 TXT update' send |
			"${load[@]}" root/usr/bin/nsupdate
		"${rndc[@]}" stop
		[ $# = 0 ] || kill -s "$1" "$pid" 2>/dev/null || true
		wait "$pid" || true
		rm log
		grep -q update zones/a.zone || zone=outdated
		grep -q update zones/a.zone.jnl || journal=outdated
		! compgen -G 'zones/tmp-*' >/dev/null || rest='temporary file left'
	done
	echo "rndc stop${1:+, SIG$1}: zone file $zone; journal $journal; $rest"
}

got=$(observe; observe TERM)
echo "$got"
[ "$got" = 'rndc stop: zone file always current; journal always current; no temporary file
rndc stop, SIGTERM: zone file outdated; journal always current; temporary file left' ] || {
	echo "BIND behaves differently now"
	exit 1
}
