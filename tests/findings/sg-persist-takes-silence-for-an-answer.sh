#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On Debian 12, sg_persist prints "there is NO reservation held" and exits with 0 if the disk is
# unreachable.
#
# When a path fails or an iSCSI session ends, the SG_IO call succeeds and reports the transport
# error in `host_status`. Up to sg3_utils 1.46, libsgutils2 then returns errno, which is 0, together
# with an empty buffer. A caller that queries keys or reservations at that moment is told that there
# are none. It may stop a healthy service, or consider a node fenced that can still write. This was
# first seen on a real iSCSI session whose link was cut; the script reproduces the kernel's reply to
# SG_IO. Later versions exit with error 35.
#
# Seen with sg3-utils 1.46-3 of Debian 12. Needs gcc.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download sg3-utils=1.46-3 libsgutils2-1.46-2=1.46-3 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(dirname "$(find "$tmp/root" -name 'libsgutils2*.so.2')")
export LD_LIBRARY_PATH

cat >"$tmp/lost.c" <<'END'
#include <scsi/sg.h>
#include <stdarg.h>

#define NO_CONNECT 1 /* DID_NO_CONNECT of the kernel */

int ioctl(int fd, unsigned long request, ...)
{
	va_list list;
	struct sg_io_hdr *command;

	(void)fd;
	va_start(list, request);
	command = va_arg(list, struct sg_io_hdr *);
	va_end(list);
	if (request != SG_IO)
		return -1;
	command->host_status = NO_CONNECT;
	command->info = SG_INFO_CHECK;
	return 0;
}
END
gcc -shared -fPIC -o "$tmp/lost.so" "$tmp/lost.c"

for what in --read-keys --read-reservation; do
	code=0
	LD_PRELOAD="$tmp/lost.so" "$tmp/root/usr/bin/sg_persist" --no-inquiry --in $what /dev/null >"$tmp/said" 2>&1 || code=$?
	echo "$what: exit $code,$(tail -n 1 "$tmp/said" | tr -s ' ')"
done >"$tmp/got"
cat "$tmp/got"
diff - "$tmp/got" <<'END' || { echo "it behaves otherwise now"; exit 1; }
--read-keys: exit 0, PR generation=0x0, there are NO registered reservation keys
--read-reservation: exit 0, PR generation=0x0, there is NO reservation held
END
