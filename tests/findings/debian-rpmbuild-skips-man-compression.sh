#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On Debian, rpmbuild's step that compresses manual pages does nothing, and reports success.
#
# brp-compress runs under /bin/sh, but uses an option of `read` that dash lacks. A spec file that
# lists NAME.1.gz then fails, and one that lists NAME.1* packs the uncompressed page.
#
# Workaround: rpmbuild --define '__brp_compress bash /usr/lib/rpm/brp-compress /usr'
#
# Seen with rpm 4.18.0+dfsg-1+deb12u1:
#   sh: status 0, tool.1; bash: status 0, tool.1.gz
# Needs dash. Sends no traffic.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download rpm=4.18.0+dfsg-1+deb12u1 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/rpm"
script=$tmp/rpm/usr/lib/rpm/brp-compress pages=$tmp/root/usr/share/man/man1
[ "$(head -n 1 "$script")" = '#!/bin/sh' ]
mkdir -p "$pages"
echo '.TH TOOL 1' >"$pages/tool.1"

compress_with() {
	local status=0
	RPM_BUILD_ROOT=$tmp/root "$1" "$script" /usr 2>/dev/null || status=$?
	echo "status $status, $(ls "$pages")"
}
seen="sh: $(compress_with dash); bash: $(compress_with bash)"
echo "$seen"
[ "$seen" = 'sh: status 0, tool.1; bash: status 0, tool.1.gz' ]
