# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the import of keepalived's use_vmac as the key virtual_mac."""
import pytest

from holdfast_import import command
from holdfast_import.old_cluster import unwrap_value
from holdfast_import.target import ImportReport

CONFIG = '''vrrp_instance web {{
 interface eth0
 virtual_router_id 51
 {settings}
 virtual_ipaddress {{
  {addresses}
 }}
}}
'''
MAC4, MAC6 = '00:00:5e:00:01:33', '00:00:5e:00:02:33'
TWO_INTERFACES = '10.0.0.9/24\n10.1.0.9/24 dev eth1'
# Each case: the settings of the instance, its addresses, and their virtual MAC addresses.
CASES = {
    'none': ('', '10.0.0.9/24', [None]),
    'ipv4': ('use_vmac\nvmac_xmit_base', '10.0.0.9/24\n10.0.0.10/24', [MAC4, MAC4]),
    'ipv6': ('use_vmac', 'fd00::9/64', [MAC6]),
    'named interface': ('use_vmac vip0', '10.0.0.9/24', [MAC4]),
    'custom': ('use_vmac vip0 02:0:0:0:0:A', '10.0.0.9/24', ['02:00:00:00:00:0a']),
    'custom prefix': ('use_vmac 02:00:00:00:00:', '10.0.0.9/24', ['02:00:00:00:00:33']),
    'other interface': ('use_vmac', TWO_INTERFACES, [MAC4, None]),
    'use_vmac_addr': ('use_vmac\nuse_vmac_addr', TWO_INTERFACES, [MAC4, MAC4]),
    'option of an address': ('', TWO_INTERFACES + ' use_vmac', [None, MAC4]),
}


@pytest.mark.parametrize('case', CASES)
def test_virtual_mac(case):
    settings, addresses, expected = CASES[case]
    text = CONFIG.format(settings=settings, addresses=addresses).encode()
    files = [(f'{node}/keepalived.conf', text) for node in 'ab']
    (group,) = command.select_converter(files, ImportReport(), True).convert()['groups']
    assert [unwrap_value(fip.get('virtual_mac')) for fip in group['resources']] == expected
