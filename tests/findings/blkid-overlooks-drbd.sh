#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# blkid does not detect DRBD on a partition made by sgdisk, so the backing device can be mounted.
#
# With internal metadata, the file system begins at the start of the partition. Normally mount, fsck
# and `UUID=` avoid the backing device, because libblkid finds DRBD's metadata at its end and
# reports the type "drbd". However, libblkid reads 4096 bytes before the end, whereas DRBD aligns
# its metadata to 4096 bytes. The two agree only if the size is a multiple of 4096, and `sgdisk -n
# 0:0:0` leaves 7 extra sectors. An fstab entry with the UUID then mounts the backing device
# whenever DRBD is down. Writes to it never reach the peer, and DRBD does not notice that the
# replicas differ. `wipefs -a` misses the metadata too.
#
# Workaround: create the partition with `sgdisk -I` (fdisk and sfdisk need no option), and mount
# /dev/drbdN by name.
#
# Seen with util-linux 2.38.1-5+deb12u4, drbd-utils 9.22.0-1 and gdisk 1.0.9-2.1 of Debian 12, metadata of DRBD 8 and 9:
#   sgdisk: 128991 sectors, v08 ext4, v09 ext4
#   sgdisk -I: 126976 sectors, v08 drbd, v09 drbd
# Needs neither DRBD in the kernel nor a device: the partition is a file.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download util-linux=2.38.1-5+deb12u4 libblkid1=2.38.1-5+deb12u4 drbd-utils=9.22.0-1 gdisk=1.0.9-2.1 \
	libpopt0=1.19+dfsg-1 e2fsprogs=1.47.0-2+b2 libext2fs2=1.47.0-2+b2 libcom-err2=1.47.0-2+b2 libss2=1.47.0-2+b2 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH
"$tmp/root/sbin/blkid" -V

# Arguments: sgdisk options. Prints the type that blkid reports for a partition that fills a 64 MiB
# disk.
run_case() {
	local sectors format
	rm -f "$tmp/disk"
	truncate -s 64M "$tmp/disk"
	"$tmp/root/sbin/sgdisk" "$@" -n 0:0:0 "$tmp/disk" >"$tmp/log"
	sectors=$("$tmp/root/sbin/sgdisk" -i 1 "$tmp/disk" | sed -n 's/^Partition size: \([0-9]*\) .*/\1/p')
	printf '%s' "sgdisk${*:+ $*}: $sectors sectors"
	for format in v08 v09; do
		rm -f "$tmp/partition"
		truncate -s $((sectors * 512)) "$tmp/partition"
		"$tmp/root/sbin/mke2fs" -q -F -t ext4 "$tmp/partition" 60M
		# drbdmeta records the device size in /var/lib/drbd, so hide the host's directory
		# from it.
		# shellcheck disable=SC2046 # the last argument is optional
		unshare -rm sh -c 'mount -t tmpfs none /var/lib && exec "$@"' sh "$tmp/root/sbin/drbdmeta" --force - $format "$tmp/partition" internal create-md \
			$([ $format = v08 ] || echo 1) >"$tmp/log" 2>&1
		printf '%s' ", $format $("$tmp/root/sbin/blkid" -p -s TYPE -o value "$tmp/partition")"
	done
	echo
}
got=$(run_case; run_case -I)
echo "$got"
[ "$got" = "sgdisk: 128991 sectors, v08 ext4, v09 ext4
sgdisk -I: 126976 sectors, v08 drbd, v09 drbd" ] || { echo "it behaves otherwise now"; exit 1; }
