#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# If an interface has only an "ingress" qdisc, tc accepts an "egress" filter but applies it to
# incoming packets.
#
# `tc filter add dev X egress ...` needs a clsact qdisc. Many traffic shapers install the older
# ingress qdisc instead. The command then still exits with 0, and the filter is listed for both
# directions. However, that qdisc has only one hook, so the filter sees all incoming packets and no
# outgoing ones. A filter that should block outgoing traffic blocks incoming traffic instead.
#
# Workaround: check for clsact before adding the filter, or use tcx (Linux 6.6).
#
# Seen with iproute2 6.1.0-3 of Debian 12 on Linux 6.18, a filter that drops all, and three echo requests sent out:
#   ingress said=0 requests=3 unanswered     the requests arrived, their replies were dropped
#   clsact said=0 requests=0 unanswered      the requests were dropped
# Needs root, network namespaces and BPF; all traffic stays inside the namespaces.
set -eu
tmp=$(mktemp -d)
a=find$$a b=find$$b
finish() {
	ip netns del "$a" 2>/dev/null || true
	ip netns del "$b" 2>/dev/null || true
	umount "$tmp/bpf" 2>/dev/null || true
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root" "$tmp/bpf"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download iproute2=6.1.0-3 libbpf1=1:1.1.2-0+deb12u1 libelf1=0.188-2.1 libmnl0=1.0.4-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
tc=$(find "$tmp/root" -path '*/sbin/tc' | head -1)
tc() { LD_LIBRARY_PATH=$(dirname "$(find "$tmp/root" -name 'libbpf.so.1' | head -1)") ip netns exec "$a" "$tc" "$@"; }

# Load a BPF filter that drops every packet: r0 = 2 (TC_ACT_SHOT); exit.
mount -t bpf find "$tmp/bpf"
python3 - "$tmp/bpf/drop" <<'EOF'
import ctypes, os, struct, sys
libc = ctypes.CDLL(None, use_errno=True)
code = struct.pack('<BBhi', 0xb7, 0, 0, 2) + struct.pack('<BBhi', 0x95, 0, 0, 0)
insns, licence, path = ctypes.create_string_buffer(code), ctypes.create_string_buffer(b'GPL'), ctypes.create_string_buffer(sys.argv[1].encode())
def bpf(command, attributes):
    a = ctypes.create_string_buffer(attributes.ljust(128, b'\0'), 128)
    r = libc.syscall({'x86_64': 321, 'aarch64': 280}[os.uname().machine], command, a, 128)
    if r < 0:
        sys.exit(f'bpf: {os.strerror(ctypes.get_errno())}')
    return r
program = bpf(5, struct.pack('<IIQQ', 3, 2, ctypes.addressof(insns), ctypes.addressof(licence)))  # BPF_PROG_LOAD, SCHED_CLS
bpf(6, struct.pack('<QI', ctypes.addressof(path), program))  # BPF_OBJ_PIN
EOF

ip netns add "$a"
ip netns add "$b"
tc -V
ip -n "$a" link add v0 type veth peer name v0 netns "$b"
ip -n "$a" addr add 192.0.2.1/24 dev v0
ip -n "$b" addr add 192.0.2.2/24 dev v0
ip -n "$a" link set v0 up
ip -n "$b" link set v0 up
# Add static neighbour entries, because the filter would drop ARP too.
ip -n "$a" neigh replace 192.0.2.2 lladdr "$(ip netns exec "$b" cat /sys/class/net/v0/address)" dev v0
ip -n "$b" neigh replace 192.0.2.1 lladdr "$(ip netns exec "$a" cat /sys/class/net/v0/address)" dev v0

# Prints the number of ICMP echo requests that namespace b has received (InEchos).
requests() { ip netns exec "$b" awk '/^Icmp:/ && $10 ~ /^[0-9]+$/ { print $10 }' /proc/net/snmp; }
# With the qdisc $1, reports whether pings from namespace a reach b, and whether the replies return.
run_case() {
	local said before reached
	tc qdisc add dev v0 "$1"
	said=0
	tc filter add dev v0 egress bpf direct-action object-pinned "$tmp/bpf/drop" || said=$?
	before=$(requests)
	reached=answered
	ip netns exec "$a" ping -q -c 3 -i 0.2 -W 1 192.0.2.2 >/dev/null || reached=unanswered
	echo "$1 said=$said requests=$(($(requests) - before)) $reached"
	tc qdisc del dev v0 "$1"
}
got=$(run_case ingress; run_case clsact)
echo "$got"
[ "$got" = "ingress said=0 requests=3 unanswered
clsact said=0 requests=0 unanswered" ] || { echo "it behaves otherwise now"; exit 1; }
