#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `etcdctl lock NAME COMMAND` keeps the command running after the lock is lost, and reports no
# error.
#
# This command looks like a simple way to run a program on only one node. The manual says that the
# lock is held until etcdctl exits. Without a command, etcdctl indeed fails with "session expired"
# when its lease expires. With a command, it waits only for that command. If a node is disconnected
# for longer than --ttl, its program keeps running while another node acquires the lock and starts a
# second instance. The first etcdctl later exits with 0.
#
# Workaround: take the lock without a command, and kill the program when etcdctl exits. Start the
# program a few seconds after etcdctl has printed the key, because the previous holder was seen to
# exit up to 0.9 s after losing the lock.
#
# Seen with etcd-server and etcd-client 3.4.23-4+b4 of Debian 12 (the source of August 2026 is the same there), with the first client disconnected:
#   the second starts, the first still runs: ended, exit 0
#   without a command: Error: session expired, exit 1
# Needs root and network namespaces; all traffic stays inside them.
set -eu
tmp=$(mktemp -d)
a=find$$a b=find$$b
etcd=
finish() {
	[ -z "$etcd" ] || kill $etcd 2>/dev/null || true
	ip netns del "$a" 2>/dev/null || true
	ip netns del "$b" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download etcd-server=3.4.23-4+b4 etcd-client=3.4.23-4+b4 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
ip netns add "$a"
ip netns add "$b"
ip -n "$a" link add v0 type veth peer name v0 netns "$b"
ip -n "$a" addr add 192.0.2.1/24 dev v0
ip -n "$b" addr add 192.0.2.2/24 dev v0
ip -n "$a" link set v0 up
ip -n "$b" link set v0 up
ip -n "$b" link set lo up
url=http://192.0.2.2:2379
ip netns exec "$b" "$tmp/root/usr/bin/etcd" --data-dir "$tmp/data" --listen-client-urls $url --advertise-client-urls $url \
	--listen-peer-urls http://127.0.0.1:2380 >"$tmp/log" 2>&1 &
etcd=$!
ctl() { # arguments: NAMESPACE ARGUMENT...
	local where=$1
	shift
	ETCDCTL_API=3 timeout 50 ip netns exec "$where" "$tmp/root/usr/bin/etcdctl" --endpoints $url "$@"
}
for _ in $(seq 100); do ctl "$b" endpoint health >/dev/null 2>&1 && break; sleep 0.1; done

# Arguments: the command to run under the lock. Disconnects the first lock holder until a second
# client has the lock, and prints what happens to the first.
run_case() {
	local first code=0
	rm -f "$tmp/first" "$tmp/end"
	ctl "$a" lock --ttl 2 service -- "$@" >"$tmp/first" 2>&1 &
	first=$!
	for _ in $(seq 300); do [ -s "$tmp/first" ] && break; sleep 0.1; done
	ip -n "$a" link set v0 down
	ctl "$b" lock --ttl 2 service -- echo the second starts
	[ $# = 0 ] || [ "$(tail -n 1 "$tmp/first")" = ended ] || echo the first still runs
	ip -n "$a" link set v0 up
	touch "$tmp/end"
	wait $first || code=$?
	echo "$(tail -n 1 "$tmp/first"), exit $code"
}
# The command runs until it is told to exit or the temporary directory is removed.
got=$(run_case sh -c "echo runs; while [ -d '$tmp' ] && [ ! -e '$tmp/end' ]; do sleep 0.1; done; echo ended"; run_case)
echo "$got"
[ "$got" = "the second starts
the first still runs
ended, exit 0
the second starts
Error: session expired, exit 1" ] || { echo "it behaves otherwise now"; exit 1; }
