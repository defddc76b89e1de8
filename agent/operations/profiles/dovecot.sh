# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether Dovecot syncs the mail that it stores (holdfast-profile(5), "durability").
set -eu

for protocol in imap lda lmtp; do
	value=$(doveconf -f protocol=$protocol -h mail_fsync)
	[ "$value" = never ] || continue
	echo "Dovecot loses mail with 'mail_fsync = never'. To change that:"
	printf '  %s\n' "grep -rlE '^\\s*mail_fsync' /etc/dovecot | xargs sed -i -E 's/^(\\s*mail_fsync\\W+)never/\\1optimized/'"
	break
done
