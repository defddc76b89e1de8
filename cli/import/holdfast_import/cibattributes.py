# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports every XML attribute of a CIB that the converter is not known to handle."""

IGNORED = {'id', 'id-ref', 'description'}
# The attributes that the converter handles, by element. "NAME" accepts any value, and "NAME=VALUE"
# only that value.
HANDLED = {
    'node': 'uname type',
    'nvpair': 'name value',
    'cluster_property_set': 'score',
    'instance_attributes': 'score',
    'meta_attributes': 'score',
    'primitive': 'class provider type template',
    'template': 'class provider type',
    'op': 'name interval timeout on-fail role record-pending enabled=true',
    'rsc_location': 'rsc rsc-pattern node score role resource-discovery=always',
    'rsc_colocation': 'rsc with-rsc score rsc-role with-rsc-role node-attribute influence=true',
    'rsc_order': 'first then kind score first-action then-action symmetrical=true require-all=true',
    'resource_set': 'sequential role action score require-all=true ordering=group',
    'rule': 'score score-attribute boolean-op role',
    'expression': 'attribute operation value type value-source=literal',
    'date_expression': 'operation start end',
    'fencing-level': 'index devices target target-pattern target-attribute target-value',
}
CONSEQUENCES = {
    'enabled': 'the operation runs anyway',
    'influence': 'a failure of the dependent resource also moves the primary resource',
    'kind': 'the "kind" of the enclosing constraint is used instead',
    'require-all': (
        'dependent resources wait for all resources in the set, not just for one of them'
    ),
    'resource-discovery': 'the resource is probed on all nodes of its group',
    'start-delay': 'the operation runs without a delay',
    'symmetrical': 'resources of the same group always stop in reverse order',
    'value-source': 'the value is compared literally',
}


def report_unhandled_attributes(cib):
    stack = list(cib.conf.children)
    while stack:
        node = stack.pop()
        # Skip elements already reported as not imported, except for operations: Holdfast still
        # monitors the resource, so the user needs to know which attributes are ignored.
        if node in cib.lost and node.tag != 'op':
            continue
        stack += node.children
        handled = IGNORED | set(HANDLED.get(node.tag, '').split())
        for name, value in node.attrs.items():
            if not handled & {name, f'{name}={value.lower()}'}:
                consequence = CONSEQUENCES.get(
                    name, 'the element is imported without this attribute'
                )
                cib.report_not_imported(node, f'attribute {name[:40]}: {consequence}')
