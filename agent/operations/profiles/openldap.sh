# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether slapd syncs each change (holdfast-profile(5), "durability").
set -eu

top=/etc/ldap
[ ! -e /etc/redhat-release ] || top=/etc/openldap
flags='(nosync|nometasync|mapasync)'

if [ -d $top/slapd.d ]; then
	for file in "$top/slapd.d/cn=config"/olcDatabase=*.ldif; do
		database=$(basename "$file" .ldif)
		lines=$(grep -ixE "olcDbNoSync: TRUE|olcDbEnvFlags: $flags" "$file") || [ $? = 1 ]
		printf '%s\n' "$lines" | while read -r line && [ -n "$line" ]; do
			change="dn: $database,cn=config\\ndelete: ${line%%:*}\\n$line\\n"
			echo "OpenLDAP loses changes with '$line'. To remove that while the server runs:"
			printf '  %s\n' "printf '$change' | ldapmodify -Y EXTERNAL -H ldapi://"
		done
	done
elif grep -qiE "^(dbnosync|envflags\s.*$flags)" $top/slapd.conf; then
	echo "OpenLDAP loses changes with 'dbnosync' or such 'envflags'. To remove them:"
	printf '  %s\n' "sed -i -E '/^(dbnosync|envflags\\s.*$flags)/Is/^/#/' $top/slapd.conf"
fi
