# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the tests of the eBPF programs on Debian's stock kernel, whose verifier must accept them."""
import os
import re

import pytest

from harness import BUILD
from vm_service import lab

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

PROGRAMS = [
    'test_bpf_prog',
    'test_bpf_filter',
    'test_netns_bpf_prog',
    'test_netns_bpf',
    'test_story_netns_bpf_coexistence',
    'test_netns_bpf_lifecycle',
]
DIRECTORY = '/root/kernel-load'


@pytest.fixture(scope='module', autouse=True)
def machine(machines):
    """Starts one VM, and installs the test programs and any libraries that the VM image may lack.
    """
    machines.diagnostics = 'uname -r'
    machines.start(1, lambda: None, (), needs_package=False)
    programs = [f'{BUILD}/test/{name}' for name in PROGRAMS]
    libraries = re.findall(r'=> (\S*/lib(?:cmocka|bpf|elf|z)\.\S+)', lab.sh(['ldd', *programs]))
    lab.run(1, f'mkdir -p {DIRECTORY}')
    for path in sorted({*programs, *libraries}):
        lab.put(1, os.path.realpath(path), f'{DIRECTORY}/{os.path.basename(path)}')


@pytest.mark.parametrize('program', PROGRAMS)
def test_on_stock_kernel(program):
    status, output, _ = lab.run(
        1,
        'modprobe -aq tun sch_ingress cls_bpf veth bridge bonding 8021q macvlan; uname -r; '
        f'cd {DIRECTORY} && LD_LIBRARY_PATH=. timeout 500 ./{program} 2>&1',
        560,
    )
    print(output.decode(errors='replace'))
    assert status == 0
