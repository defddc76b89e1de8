#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# sg_persist of Debian 12 says "there is NO reservation held", and exits with 0, of a disk that it did not reach.
#
# The kernel took the command, and says in `host_status` that nothing came back: the path was cut, the iSCSI session has ended. Up to version 1.46 of
# sg3_utils libsgutils2 then looks at errno, which is 0, and returns that: success, with a buffer that nobody has filled. So a caller that asks for keys or
# for the reservation while a path breaks is told that there are none, and may stop a healthy service, or take a node for cut off that can still write.
# Seen first on a real iSCSI session whose link was cut; here SG_IO answers as the kernel did then. Later versions return an error of their own (35).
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
