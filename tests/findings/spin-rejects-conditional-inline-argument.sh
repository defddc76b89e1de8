#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Spin 6.5.2 rejects a conditional expression as the argument of an inline, if its first branch
# begins with a variable.
#
# `(c -> y : 2)` is valid in an assignment. As an argument it causes a syntax error, which Spin
# reports in the body of the inline and not at the call. The argument is accepted if the first
# branch begins with a number, or if only the second branch has a variable.
#
# Workaround: assign the expression to a variable, and pass the variable.
#
# Seen with the package of Debian 12 on amd64:
#   x = (c -> y : 2): 7
#   set((c -> y : 2)): syntax error in line 2
#   set((c -> 0 + y : 2)): 7
#   set((!c -> 2 : y)): 7
# Needs gcc, which Spin uses as its preprocessor.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download spin=6.5.2+dfsg-1
dpkg-deb -x spin_*.deb root

for statement in 'x = (c -> y : 2)' 'set((c -> y : 2))' 'set((c -> 0 + y : 2))' 'set((!c -> 2 : y))'; do
	cat >model.pml <<END
byte c = 1, x, y = 7;
inline set(value) { x = value }
init { $statement; printf("%d\n", x) }
END
	root/usr/bin/spin -T model.pml >output 2>&1 || true
	echo "$statement: $(sed -E 's/.*:([0-9]+), Error: (syntax error).*/\2 in line \1/; q' output)" >>got
done
cat got
[ "$(cat got)" = "x = (c -> y : 2): 7
set((c -> y : 2)): syntax error in line 2
set((c -> 0 + y : 2)): 7
set((!c -> 2 : y)): 7" ] || { echo "it behaves otherwise now"; exit 1; }
