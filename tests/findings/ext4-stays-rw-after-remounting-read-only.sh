#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# After an error with errors=remount-ro, the kernels of Debian 12 and 13 log "Remounting filesystem
# read-only" and reject changes, but the entry of the ext4 in /proc/mounts does not change at all.
#
# Newer kernels add the option "emergency_ro". A cluster agent that watches the mount table, or that
# lists the mount point, misses the failure on these two. They also differ from each other: Linux
# 6.1 still opens an existing file for writing, and Linux 6.12 does not.
#
# Workaround: if /sys/fs/ext4/DEVICE/errors_count is not 0, attempt a change.
#
# Seen with linux-image-6.1.0-50-amd64 and linux-image-6.12.117+deb13-amd64:
#   6.1.0-50-amd64: logged; same entry; list works; create fails; open works
#   6.12.117+deb13-amd64: logged; same entry; list works; create fails; open fails
# Needs qemu-system-x86, cpio, e2fsprogs, kmod, xz-utils, and Debian's archive keyring.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
mkdir -p lists/partial
for suite in bookworm trixie; do
	echo "deb ${MIRROR:-http://deb.debian.org/debian} $suite main"
done >sources.list
apt=(apt-get -qq -o APT::Sandbox::User=root -o Dir::Etc::SourceList="$tmp/sources.list"
	-o Dir::Etc::SourceParts=- -o Dir::State::Lists="$tmp/lists" -o Dir::Cache="$tmp")
"${apt[@]}" update
"${apt[@]}" download busybox-static=1:1.37.0-6+b9
dpkg-deb -x busybox-static_*.deb busybox

cat >init <<'END'
#!/busybox sh
/busybox --install -s /bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
while read -r module; do insmod "/$module"; done </modules
until [ -b /dev/vda ]; do sleep 0.1; done
mount -t ext4 -o errors=remount-ro /dev/vda /mnt
touch /mnt/old
before=$(grep /mnt /proc/mounts)
echo example >/sys/fs/ext4/vda/trigger_fs_error
try() { if (eval "$2") >/dev/null 2>&1; then echo "$1 works"; else echo "$1 fails"; fi; }
logged=$(dmesg | grep -q 'Remounting filesystem read-only' && echo logged)
entry=$([ "$before" = "$(grep /mnt /proc/mounts)" ] && echo same || echo other)
echo "RESULT $(uname -r): $logged; $entry entry; $(try list 'ls /mnt');" \
	"$(try create ': >/mnt/new'); $(try open ': >>/mnt/old')"
poweroff -f
END

observe() {	# KERNEL
	local module
	"${apt[@]}" download "linux-image-$1"
	dpkg-deb -x linux-image-"$1"_*.deb "$1"
	[ -d "$1/lib" ] || ln -s usr/lib "$1/lib"
	depmod -b "$1" "$1"
	mkdir -p "$1"/initrd/{bin,dev,mnt,proc,sys}
	install init busybox/usr/bin/busybox "$1/initrd"
	for module in $(modprobe -d "$1" -S "$1" --show-depends -a virtio_pci virtio_blk crc32c_generic ext4 |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
		xz -dcf "$module" >"$1/initrd/$(basename "$module" .xz)"
		basename "$module" .xz >>"$1/initrd/modules"
	done
	(cd "$1/initrd" && find . | cpio -o -H newc --quiet) >initrd.img
	mkfs.ext4 -q -F disk.img 16M >/dev/null
	timeout 600 qemu-system-x86_64 -nodefaults -display none -serial stdio -m 256 -no-reboot \
		-kernel "$1/boot/vmlinuz-$1" -initrd initrd.img -append 'console=ttyS0 quiet panic=1' \
		-drive file=disk.img,format=raw,if=virtio </dev/null | tr -d '\r' | sed -n 's/.*RESULT //p'
}

got=$(observe 6.1.0-50-amd64; observe 6.12.117+deb13-amd64)
echo "$got"
[ "$got" = '6.1.0-50-amd64: logged; same entry; list works; create fails; open works
6.12.117+deb13-amd64: logged; same entry; list works; create fails; open fails' ] || {
	echo "the kernels behave differently now"
	exit 1
}
