#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# cmocka 1.1.5 and 1.1.7 return success although the teardown of a test group has failed.
#
# cmocka_run_group_tests() counts a failed group setup and a failed teardown of a single test. It
# prints a failed group teardown as "[  FAILED  ] GROUP TEARDOWN", but returns 0, even after a
# failed assertion. A teardown that checks for leftover files therefore never fails a build.
#
# Workaround: record the result of the teardown, and add it to the exit status.
#
# Seen with the packages of Debian 12 and 13 on amd64; the number is the exit status:
#   1.1.5-2.1 group-setup=1 test-teardown=1 group-teardown=0
#   1.1.7-3+b1 group-setup=1 test-teardown=1 group-teardown=0
# Needs a C compiler.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
# shellcheck disable=SC2016 # APT expands the variable
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)

cat >fixture.c <<'END'
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#define FAILING_IF(name) (strcmp(argv[1], name) == 0 ? failing : NULL)

static void passing(void **state) {}
static int failing(void **state) { assert_true(0); return -1; }

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(passing, FAILING_IF("test-teardown")),
	};
	return cmocka_run_group_tests(tests, FAILING_IF("group-setup"), FAILING_IF("group-teardown"));
}
END

for version in 1.1.5-2.1 1.1.7-3+b1; do
	for package in libcmocka0 libcmocka-dev; do
		/usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file \
			"${mirror}pool/main/c/cmocka/${package}_${version}_amd64.deb" "$package-$version.deb"
		dpkg-deb -x "$package-$version.deb" "$version"
	done
	lib=$tmp/$version/usr/lib/x86_64-linux-gnu
	cc -I "$version/usr/include" fixture.c "$lib/libcmocka.so.0" -Wl,-rpath,"$lib" -o fixture
	line=$version
	for place in group-setup test-teardown group-teardown; do
		status=0
		./fixture "$place" >output 2>&1 || status=$?
		line+=" $place=$status"
	done
	grep -q 'FAILED.*GROUP TEARDOWN' output
	echo "$line" >>got
done
cat got
[ "$(cat got)" = "1.1.5-2.1 group-setup=1 test-teardown=1 group-teardown=0
1.1.7-3+b1 group-setup=1 test-teardown=1 group-teardown=0" ] || { echo "it behaves otherwise now"; exit 1; }
