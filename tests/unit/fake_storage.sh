# SPDX-License-Identifier: GPL-3.0-or-later
# shellcheck shell=sh
# A fake sysfs and fake storage tools for test_refresh.c, which sources this file in its directory.
# The volume group's metadata is in files there: `pvs` lists its disks, and `extents` those that
# vg/data uses. A tool fails while TOOL.fails exists. All calls are appended to `log`.
B=/sys/class/block

disk() {
	mkdir -p "$B/$1/device" "$B/$1/holders"
	echo running >"$B/$1/device/state"
	echo 1000 >"$B/$1/size"
	: >"$B/$1/device/rescan"
	: >"/dev/$1"
	minor=$(printf %d "'${1#sd}")
	mknod "/dev/pv-$1" b 240 "$minor"
	ln -s "$B/$1" "/sys/dev/block/240:$minor"
}

# Usage: mapping KERNEL_NAME NAME UUID SLAVE... Creates a fake device-mapper device.
mapping() {
	new=$1
	mkdir -p "$B/$new/dm" "$B/$new/holders" "$B/$new/slaves"
	echo "$2" >"$B/$new/dm/name"
	echo "$3" >"$B/$new/dm/uuid"
	echo 1000 >"$B/$new/size"
	[ -e "/dev/$new" ] || : >"/dev/$new"
	shift 3
	for slave; do
		: >"$B/$new/slaves/$slave"
		: >"$B/$slave/holders/$new"
	done
}

unmap() {
	rm -rf "${B:?}/$1" "$B"/*/holders/"$1"
	[ "$1" != data ] || rm -f /dev/vg/data
}

mappings() {
	(cd $B && echo */dm | sed 's,/dm,,g')
}

thin_pool() {
	mapping "$1-data" "vg-$1_tdata" LVM-d sda
	mapping "$1-meta" "vg-$1_tmeta" LVM-m sda
	mapping "$1-tpool" "vg-$1-tpool" LVM-p "$1-data" "$1-meta"
	mapping "$1-thin" "vg-in_$1" LVM-t "$1-tpool"
}

set_pvs() {
	echo "$@" >pvs
	echo "$@" >>/etc/lvm/backup/new
	ln /etc/lvm/backup/new "$(mktemp -u /etc/lvm/XXXXXX)" # keeps the inode from being reused
	mv /etc/lvm/backup/new /etc/lvm/backup/vg
}

# Like the real lvchange, -ay does not reload the table of a volume that is already active.
lvchange() {
	[ "$1" != -ay ] || [ ! -e $B/data ] || return 0
	extents=$(cat extents)
	[ -e "$B/$extents" ] || return 5
	unmap data
	[ "$1" != -an ] || return 0
	mapping data vg-data LVM-data "$extents"
	ln -s /dev/data /dev/vg/data
}

# The file `system_id` exists if the volume group belongs to another host.
vgs() {
	if [ "$2" = --foreign ]; then
		cat system_id 2>/dev/null
		return
	fi
	[ ! -e system_id ] || return 5
	read -r all <pvs
	for pv in $all; do
		if [ -e "$B/$pv" ]; then echo "  /dev/pv-$pv"; else echo '  [unknown]'; fi
	done
}

lvs() {
	echo "  $(cat pool_lv)"
}

dmsetup() {
	found=$(grep -lx -- "$3" $B/*/dm/name)
	found=${found%/dm/name}
	[ -z "$(ls "$found/holders")" ] && unmap "${found##*/}"
}

multipathd() {
	cp $B/sda/size $B/map/size
}

udevadm() {
	! grep -qs change $B/bare/uevent || kpartx -u -s /dev/mapper/bare
	[ ! -e unscanned ] || ! grep -q '^- - -' /sys/class/scsi_host/host2/scan ||
		disk "$(cat unscanned)"
}

# The file MAP.table names a partition that another node has created on that multipath map.
kpartx() {
	[ ! -e "${3##*/}.table" ] || {
		disk "$(cat "${3##*/}.table")"
		cp $B/sda/size "$B/$(cat "${3##*/}.table")"
	}
}

# As in the kernel, the first partition cannot grow while the second one exists.
partx() {
	case $1 in
	--delete) rm -r "$B/sda/sda$3" "$B/sda$3" ;;
	--update)
		[ ! -e $B/sda2 ] && mkdir -p $B/sda/sda1 && ln -sf $B/sda/sda1 $B && cd $B/sda1 &&
			echo 1 >partition && echo 2048 >start && echo 8192 >size
		;;
	esac
}

lvmconfig() { :; }

set_up() {
	truncate -s 4M image
	mkfs.ext4 -q -F -O ^has_journal image
	$ATTACH image >loop
	number=$(cat "/sys/class/block/$(basename "$(cat loop)")/dev")
	mkdir bin etc
	cp /etc/ld.so.cache etc
	mount -t tmpfs tmpfs /sys
	mount -t tmpfs tmpfs /dev
	mount -n --bind etc /etc
	mknod /dev/null c 1 3
	mknod /dev/data b "${number%:*}" "${number#*:}"
	mkdir -p /dev/vg /sys/dev/block /etc/lvm/backup /sys/class/iscsi_host/host2 \
		/sys/class/scsi_host/host2
	: >/sys/class/scsi_host/host2/scan
	ln -s $B/data "/sys/dev/block/$number"
	disk sda && disk sdb && disk sdc
	echo sda | tee pvs >extents
	for tool in lvchange vgs lvs dmsetup multipathd udevadm kpartx partx lvmconfig; do
		printf '#!/bin/sh\ncd %s; . ./fake_storage.sh; echo %s "$@" >>log\n%s\n' "$PWD" \
			$tool "test ! -e $tool.fails && $tool \"\$@\"" >bin/$tool
	done
	chmod +x bin/*
}
