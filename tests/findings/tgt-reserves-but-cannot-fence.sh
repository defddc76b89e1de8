#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# The iSCSI target tgt supports persistent reservations, but rejects the command that fencing needs.
#
# REGISTER, RESERVE and PREEMPT work, and so do the routine checks of fence agents. A takeover needs
# PREEMPT AND ABORT, which also cancels the old owner's outstanding writes. tgt rejects that command
# with ILLEGAL REQUEST, "invalid field in CDB". With fence_scsi, the actions `on` and `monitor`
# therefore succeed, but the first `off` fails. A cluster that relies on reservations must test this
# command in advance.
#
# Seen with tgt 1:1.0.85-1+deb12u1 and libiscsi 1.19.0-3 of Debian 12:
#   register: good, reserve: good, preempt and abort: illegal request 2400, preempt: good
# Needs root, for a network namespace of its own, and gcc.
set -eu
tmp=$(mktemp -d)
ns=finding-tgt-$$
daemon=
trap '[ -z "$daemon" ] || kill -9 $daemon 2>/dev/null || true; ip netns del $ns 2>/dev/null || true; rm -rf "$tmp"' EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download tgt=1:1.0.85-1+deb12u1 libiscsi7=1.19.0-3 libiscsi-dev=1.19.0-3 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH

cat >"$tmp/ask.c" <<'END'
#include <iscsi/iscsi.h>
#include <iscsi/scsi-lowlevel.h>
#include <stdio.h>

#define TYPE SCSI_PERSISTENT_RESERVE_TYPE_WRITE_EXCLUSIVE_REGISTRANTS_ONLY

static struct iscsi_context *login(const char *name, const char *text)
{
	struct iscsi_context *c = iscsi_create_context(name);
	struct iscsi_url *url = iscsi_parse_full_url(c, text);

	iscsi_set_session_type(c, ISCSI_SESSION_NORMAL);
	iscsi_set_targetname(c, url->target);
	if (iscsi_full_connect_sync(c, url->portal, url->lun) != 0)
		printf("%s\n", iscsi_get_error(c));
	return c;
}

static void order(struct iscsi_context *c, const char *what, int action, uint64_t key, uint64_t other)
{
	struct scsi_persistent_reserve_out_basic keys = {.reservation_key = key, .service_action_reservation_key = other};
	struct scsi_task *t = iscsi_persistent_reserve_out_sync(c, 1, action, SCSI_PERSISTENT_RESERVE_SCOPE_LU, TYPE, &keys);

	if (t && t->status == SCSI_STATUS_CHECK_CONDITION && t->sense.key == SCSI_SENSE_ILLEGAL_REQUEST)
		printf("%s: illegal request %04x\n", what, t->sense.ascq);
	else
		printf("%s: %s\n", what, t && t->status == SCSI_STATUS_GOOD ? "good" : "failed");
}

int main(int argc, char **argv)
{
	struct iscsi_context *a, *b;

	if (argc != 2)
		return 1;
	a = login("iqn.2026-12.example:a", argv[1]);
	b = login("iqn.2026-12.example:b", argv[1]);
	order(a, "register", SCSI_PERSISTENT_RESERVE_REGISTER, 0, 1);
	order(b, "register", SCSI_PERSISTENT_RESERVE_REGISTER, 0, 2);
	order(a, "reserve", SCSI_PERSISTENT_RESERVE_RESERVE, 1, 0);
	order(b, "preempt and abort", SCSI_PERSISTENT_RESERVE_PREEMPT_AND_ABORT, 2, 1);
	order(b, "preempt", SCSI_PERSISTENT_RESERVE_PREEMPT, 2, 1);
	return 0;
}
END
gcc -I"$tmp/root/usr/include" -o "$tmp/ask" "$tmp/ask.c" "$(find "$tmp/root" -name 'libiscsi.so.*' | head -1)"

truncate -s 64M "$tmp/disk"
ip netns add "$ns"
ip -n "$ns" link set lo up
# Give tgtd a private /run for its control socket.
ip netns exec "$ns" unshare -m sh -c "mount -t tmpfs none /run && exec '$tmp/root/usr/sbin/tgtd' -f --iscsi portal=127.0.0.1:3260" >"$tmp/log" 2>&1 &
daemon=$!
tgtadm() { nsenter -t $daemon -m -n "$tmp/root/usr/sbin/tgtadm" --lld iscsi --mode "$@"; }
for _ in $(seq 50); do tgtadm target --op show >/dev/null 2>&1 && break; sleep 0.1; done
tgtadm target --op new --tid 1 -T iqn.2026-12.example:disk
tgtadm logicalunit --op new --tid 1 --lun 1 -b "$tmp/disk"
tgtadm target --op bind --tid 1 -I ALL
got=$(ip netns exec "$ns" "$tmp/ask" iscsi://127.0.0.1/iqn.2026-12.example:disk/1)
echo "$got"
[ "$got" = "register: good
register: good
reserve: good
preempt and abort: illegal request 2400
preempt: good" ] || { echo "it behaves otherwise now"; exit 1; }
