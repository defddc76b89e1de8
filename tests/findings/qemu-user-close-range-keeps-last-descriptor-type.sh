#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Under qemu-user, a read from a pipe fails with EINVAL if the pipe has reused the number of a
# timerfd that was the last descriptor of a close_range() call.
#
# The emulator converts the data of some descriptors, such as the 8-byte counter of a timerfd. After
# close_range(), it still treats the last descriptor of the range as one of them, although the
# kernel has closed it. The kernel delivers the pipe's data, and the emulator then rejects it as too
# short. A supervisor that closes all descriptors except a few calls close_range() in this way.
#
# Workaround: close() the last descriptor of the range separately.
#
# Seen with qemu-user 1:10.0.13+ds-0+deb13u1 on amd64:
#   native: 4 bytes; emulated: Invalid argument; emulated with a longer range: 4 bytes
# Needs gcc, and Debian's archive keyring.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir -p "$tmp/lists/partial"
echo "deb ${MIRROR:-http://deb.debian.org/debian} trixie main" >"$tmp/sources.list"
apt=(apt-get -qq -o APT::Sandbox::User=root -o Dir::Etc::SourceList="$tmp/sources.list"
	-o Dir::Etc::SourceParts=- -o Dir::State::Lists="$tmp/lists" -o Dir::Cache="$tmp")
cd "$tmp"
"${apt[@]}" update
"${apt[@]}" download qemu-user=1:10.0.13+ds-0+deb13u1
dpkg-deb -x qemu-user_*.deb root
gcc -x c -o reuse - <<'END'
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	int timer = timerfd_create(CLOCK_MONOTONIC, 0), ends[2];
	char text[64];
	ssize_t n;

	if (argc != 2 || close_range(timer, timer + atoi(argv[1]), 0) < 0 || pipe(ends) < 0 ||
	    ends[0] != timer || write(ends[1], "text", 4) != 4)
		return 1;
	n = read(ends[0], text, sizeof text);
	printf(n < 0 ? "%m" : "%zd bytes", n);
	return 0;
}
END
qemu=root/usr/bin/qemu-x86_64
got="native: $(./reuse 0); emulated: $($qemu reuse 0); emulated with a longer range: $($qemu reuse 1)"
echo "$got"
[ "$got" = "native: 4 bytes; emulated: Invalid argument; emulated with a longer range: 4 bytes" ] || {
	echo "the emulator behaves differently now"
	exit 1
}
