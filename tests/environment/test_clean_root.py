# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the environment inside tests/run-in-clean-root, and that the script leaves nothing behind.
"""
import os
import subprocess

import pytest

from harness import TOP

SCRIPT = r'''
type gcc clang python3 2>/dev/null && echo "already installed"
echo a b | awk '{ print "awk: " $2 }'
apt-get install -y -q no-such-package 2>/dev/null || echo "unknown: $?"
apt-get install -y -q --no-install-recommends pkg-config gcc awk >/dev/null
nobody() { setpriv --reuid 65534 --clear-groups "$@" >/dev/null 2>&1; }
nobody gcc --version && dpkg-query -W gcc >/dev/null && echo "installed"
type clang 2>/dev/null && echo "more than requested"
nobody stat "$PWD" || echo "closed to others"
mount -t tmpfs none /var/cache  # a failed download is attempted only once
timeout 400 unshare --net packaging/install-deps demo tools >/dev/null 2>&1
[ $? = 124 ] || echo "no deadlock"
for i in 1 2; do
    unshare --net packaging/install-deps daemons 2>&1 | grep -oE "cannot be had|could not be had"
done
umask
exit 7
'''

# A script that runs its arguments as a command and prints any mounts that the command leaves
# behind. Mount propagation is shared, as under systemd, but the script has its own mount namespace,
# so concurrent tests cannot interfere.
COMPARE_MOUNTS = '''
mount --make-rshared / || exit
before=$(</proc/self/mounts)
"$@"
status=$?
grep -vxF "$before" /proc/self/mounts
exit $status
'''


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.skipif('CLEAN_ROOT' in os.environ, reason='clean roots cannot be nested')
def test_clean_root(tmp_path_factory):
    directory = tmp_path_factory.mktemp('clean-root')
    result = subprocess.run(
        [
            'unshare',
            '--mount',
            'bash',
            '-c',
            COMPARE_MOUNTS,
            'bash',
            'tests/run-in-clean-root',
            'bash',
            '-c',
            SCRIPT,
        ],
        cwd=TOP,
        text=True,
        env={**os.environ, 'TMPDIR': str(directory)},
        stdout=subprocess.PIPE,
        check=False,
    )
    assert result.stdout.splitlines() == [
        'awk: b',
        'unknown: 100',
        'installed',
        'closed to others',
        'no deadlock',
        'cannot be had',
        'could not be had',
        '0027',
    ]
    assert result.returncode == 7
    assert not os.listdir(directory)
