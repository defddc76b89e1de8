# SPDX-License-Identifier: GPL-3.0-or-later
"""Determines the virtual MAC addresses that keepalived 2.2.7 gives to an instance's addresses."""
import re

KEYWORDS = 'use_vmac', 'use_vmac_addr'
MAC = re.compile(r'[0-9a-f]{1,2}(:[0-9a-f]{1,2}){4,5}:?', re.A | re.I)


def parse_custom_mac(line, router_id):
    """Returns the MAC address of a use_vmac line, which keepalived 2.2.8 introduced, or None. The
    virtual router ID completes an address of five bytes."""
    text = next(filter(MAC.fullmatch, line.words[1:] if line else []), None)
    if not text:
        return None
    octets = [int(octet, 16) for octet in text.rstrip(':').split(':')]
    return ':'.join(f'{octet:02x}' for octet in [*octets, router_id][:6])


def find_virtual_mac(instance, entry):
    """Returns the virtual MAC address for one entry of instance.addresses or .more, or None."""
    address, _, interface, line = entry
    if not re.fullmatch(r'\d{1,3}', instance.id, re.A) or not 0 < int(instance.id) < 256:
        return None
    six, own = ':' in address, instance.line.first('use_vmac')
    # use_vmac covers the instance's interface and address family, and use_vmac_addr the rest.
    if interface == instance.interface and six == instance.key()[1]:
        wanted = own
        if custom := parse_custom_mac(own, int(instance.id)):
            return custom
    else:
        wanted = instance.line.first('use_vmac_addr')
    if not wanted and 'use_vmac' not in line.words[1:]:
        return None
    return f'00:00:5e:00:{2 if six else 1:02x}:{int(instance.id):02x}'


def convert_virtual_mac(instances, fip, address, report):
    """Sets virtual_mac in the floating IP `fip`. `instances` are the instances of all nodes, and
    `report(line, text, lost)` adds an entry to the import report."""
    found = [
        (find_virtual_mac(instance, entry), entry[3])
        for instance in instances
        for entry in instance.addresses + instance.more
        if entry[0] == address
    ]
    mac, line = next((one for one in found if one[0]), (None, None))
    if mac:
        fip['virtual_mac'] = mac
    if any(other != mac for other, _ in found):
        report(line, f'use_vmac differs between nodes, but Holdfast uses {mac} on all nodes', False)


def report_virtual_mac_lines(instance, report):
    """Consumes the instance's virtual MAC keywords, and reports what Holdfast does differently."""
    for line in instance.line.all(*KEYWORDS, 'vmac_xmit_base'):
        line.used = True
        if line.key != 'vmac_xmit_base':  # it only affects VRRP advertisements
            name = next((word for word in line.words[1:] if not MAC.fullmatch(word)), None)
            report(
                line,
                'imported as virtual_mac, but Holdfast creates no interface for it. Firewall '
                'rules, routes and services that name '
                f'{(name or f"vrrp.{instance.id}")[:20]} must name the underlying interface',
                False,
            )
