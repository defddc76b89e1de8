#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prints a description of the API, with the status fields of include/schema/status.h filled in.

Usage, from the top of the tree: interfaces.py varlink|openapi|page
See include/schema/README.md.
"""
from __future__ import annotations

import json
import re
import sys
import textwrap
from pathlib import Path
from typing import Any, NamedTuple

from c_tables import elements, members, string

VARLINK = Path('lib/varlink/io.holdfast.Agent.varlink')
OPENAPI = Path('rest/openapi.json')
SCALARS = {'TEXT': 'string', 'STATE': 'string', 'FLAG': 'bool'}  # the other kinds are integers
JSON_TYPES = {'string': 'string', 'bool': 'boolean', 'int': 'integer', 'float': 'number'}
Schema = dict[str, Any]


class Field(NamedTuple):
    name: str
    kind: str  # an enum status_type, without its prefix
    type: str  # in the syntax of Varlink
    doc: str
    label: str


def parse_field(kind: str, name: str, attributes: list[str]) -> Field:
    named = members(attributes)
    if kind == 'JSON' and 'shape' not in named:
        sys.exit(f'include/schema/status.h: the JSON field {name} needs a .shape')
    shape = string(named['shape']) if kind == 'JSON' else SCALARS.get(kind, 'int')
    doc = ''.join(string(text) for text in attributes if text.startswith('DOC('))
    optional = '?' if 'nullable' in named else ''
    return Field(name, kind, optional + shape, doc, string(named.get('label', '')))


def read_objects() -> dict[str, list[Field]]:
    text = Path('include/schema/status.h').read_text(encoding='utf-8')
    objects: dict[str, list[Field]] = {}
    for call in re.finditer(r'(?m)^FIELD(?=\()', text):
        arguments = [re.sub(r'\n\s*', ' ', part) for part in elements(text, call.end())]
        owner, kind, name, *attributes = arguments
        objects.setdefault(owner, []).append(parse_field(kind, name, attributes))
    return objects


def format_varlink() -> str:
    objects = read_objects()

    def format_field(field: Field) -> str:
        comment = ''.join(f'  # {line}\n' for line in textwrap.wrap(field.doc, 96))
        return f'{comment}  {field.name}: {field.type}'

    def format_object(line: re.Match[str]) -> str:
        return ',\n'.join(map(format_field, objects[line[1]]))

    return re.sub(r'(?m)^  @fields (\w+)', format_object, VARLINK.read_text(encoding='utf-8'))


def json_schema(shape: str, types: dict[str, str]) -> Schema:
    """Translates a Varlink type. `types` has the text between the parentheses of each named one."""
    if shape.startswith('?'):
        inner = json_schema(shape[1:], types)
        return {**inner, 'type': [inner['type'], 'null']}
    if shape.startswith('[]'):
        return {'type': 'array', 'items': json_schema(shape[2:], types)}
    if shape.startswith('[string]'):
        return {'type': 'object', 'additionalProperties': json_schema(shape[8:], types)}
    if shape not in types:
        return {'type': {**JSON_TYPES, 'object': 'object'}[shape]}
    properties = {}
    for comment, name, inner_shape in re.findall(r'((?: *#.*\n)*) *(\w+): ([^,\s]+)', types[shape]):
        doc = ' '.join(re.sub(r'(?m)^ *#', '', comment).split())
        properties[name] = json_schema(inner_shape, types) | ({'description': doc} if doc else {})
    return {'type': 'object', 'properties': properties}


def format_openapi() -> str:
    declaration = r'(?ms)^type (\w+) \((\n.*?^|[^\n]*)\)$'
    types = dict(re.findall(declaration, format_varlink()))

    def complete(part: Schema) -> Schema:
        """Properties that the document spells out take precedence, because they are stricter."""
        if 'x-varlink' in part:
            generated = json_schema(part.pop('x-varlink'), types)['properties']
            part['properties'] = generated | part.get('properties', {})
        return part

    document = json.loads(OPENAPI.read_text(encoding='ascii'), object_hook=complete)
    return json.dumps(document, indent=1) + '\n'


def format_page() -> str:
    facts = [[field.name, field.kind, field.label] for field in read_objects()['service']]
    return f'export const SERVICE_FACTS = {json.dumps([fact for fact in facts if fact[2]])};\n'


if __name__ == '__main__':
    formats = {'varlink': format_varlink, 'openapi': format_openapi, 'page': format_page}
    print(formats[sys.argv[1]](), end='')
