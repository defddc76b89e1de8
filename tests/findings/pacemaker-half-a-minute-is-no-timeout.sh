#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Pacemaker: an operation with timeout="0.5m" has no timeout at all, and 1.5m is one minute.
#
# The documentation specifies a number with a unit. Pacemaker and `crm_verify` accept a decimal
# fraction without a warning, but ignore the digits after the point. Half a minute thus becomes 0,
# which disables the timeout. The monitor of a hung service then hangs forever, and no failover
# happens. The source of July 2026 still parses timeouts in this way.
#
# Workaround: use whole numbers, such as 30s. The effective timeout appears as CRM_meta_timeout, in
# milliseconds, in the output of `crm_simulate -x cib.xml -G graph.xml`.
#
# Seen with pacemaker 2.1.5-1+deb12u1 of Debian 12, an agent that needs 4 s:
#   90s is 90000 ms, 1.5m is 60000 ms, 0.5m is 0 ms
#   timeout 2s: Timed Out, timeout 0.5s: ok
# Needs root or user namespaces, libglib2.0-0 and libxslt1.1. Only this script sees the agent.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir -p "$tmp/deb" "$tmp/root" "$tmp/lib/ocf/resource.d/find"
(cd "$tmp/deb" && for name in pacemaker-cli-utils libcib27 libcrmcommon34 libcrmservice28 liblrmd28 libpacemaker1 libpe-rules26 libpe-status28 libstonithd26 \
	pacemaker-common; do echo $name=2.1.5-1+deb12u1; done |
	xargs apt-get -qq -o APT::Sandbox::User=root download libqb100=2.0.6-2 libpils2=1.0.12-21+b2 libltdl7=2.4.7-7~deb12u1 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH PCMK_schema_directory="$tmp/root/usr/share/pacemaker" CIB_file="$tmp/cib.xml" CIB_shadow_dir="$tmp"

cat >"$tmp/lib/ocf/resource.d/find/slow" <<'END'
#!/bin/sh
[ "$1" = meta-data ] || exec sleep 4
echo '<resource-agent name="slow"><version>1.0</version><parameters/><actions><action name="start" timeout="20s"/></actions></resource-agent>'
END
chmod +x "$tmp/lib/ocf/resource.d/find/slow"

configure() { # arguments: TIMEOUT
	cat >"$CIB_file" <<END
<cib crm_feature_set="3.17.0" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1">
<configuration><crm_config><cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="db" class="ocf" provider="find" type="slow"><operations><op id="a" name="start" interval="0" timeout="$1"/></operations></primitive></resources>
<constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources/></lrm></node_state></status></cib>
END
}
# Prints the effective timeout of the start operation if $1 is configured.
planned() {
	configure "$1"
	"$tmp/root/usr/sbin/crm_verify" -x "$CIB_file"
	"$tmp/root/usr/sbin/crm_simulate" -x "$CIB_file" -G "$tmp/graph.xml" >"$tmp/log"
	echo "$1 is $(grep -A3 'operation="start"' "$tmp/graph.xml" | sed -n 's/.*CRM_meta_timeout="\([0-9]*\)".*/\1/p' | head -1) ms"
}
run() { # TIMEOUT: prints the result of a start that takes 4 s
	# Add the test agent to /usr/lib in a way that only this command can see.
	unshare -rm sh -c 'mount -t overlay -o "lowerdir=$1:/usr/lib" none /usr/lib && shift && exec "$@"' sh "$tmp/lib" \
		"$tmp/root/usr/sbin/crm_resource" -r db --force-start --timeout "$1" >"$tmp/log" 2>&1 || true
	echo "timeout $1: $(grep -o 'Timed Out\|(ok)' "$tmp/log" | tr -d '()')"
}
got="$(planned 90s), $(planned 1.5m), $(planned 0.5m)
$(run 2s), $(run 0.5s)"
echo "$got"
[ "$got" = "90s is 90000 ms, 1.5m is 60000 ms, 0.5m is 0 ms
timeout 2s: Timed Out, timeout 0.5s: ok" ] || { cat "$tmp/log"; echo "it behaves otherwise now"; exit 1; }
