#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates the generated OpenAPI 3.1 document, and replies against that document.

faults() checks the document, and check_reply() checks a reply.
"""
import copy
import functools
import gzip
import json
import os
import re
import warnings

import jsonschema
import yaml

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# The official schema of OpenAPI 3.0, from the package openapi-specification. That package has no
# schema for 3.1, which differs mainly in its Schema Objects.
OFFICIAL = '/usr/share/openapi-specification/schemas/v3.0/schema.yaml'
# Statuses that any request may receive, even if its path or method does not exist.
GENERIC_ERRORS = (400, 401, 403, 405, 413, 431, 503)
warnings.filterwarnings('ignore', category=DeprecationWarning, module='jsonschema|openapi')


class SpecViolation(AssertionError):
    pass


@functools.cache
def document():
    # Read the document as ASCII, because the C code and the shell scripts that use it assume that
    # encoding.
    with open(f'{TOP}/build/schema/openapi.json', encoding='ascii') as f:
        return json.load(f)


def resolve_reference(part):
    """Resolves `part` if it is a reference."""
    while '$ref' in part:
        where, part = part['$ref'], document()
        for key in where.removeprefix('#/').split('/'):
            if key not in part:
                raise SpecViolation(f'{where}: there is none')
            part = part[key]
    return part


def schema_violation(schema, value):
    """Describes the most relevant violation of `schema` by `value`, or returns None if it is
    valid."""
    resolver = jsonschema.RefResolver('', document())
    error = jsonschema.exceptions.best_match(
        jsonschema.Draft202012Validator(schema, resolver=resolver).iter_errors(value)
    )
    if not error:
        return None
    where = ''.join(
        f'[{p}]' if isinstance(p, int) else f'.{p}' for p in error.absolute_path
    ).lstrip('.')
    return f'{where or "all of it"}: {error.message}'


# ---- replies ----


def find_operation(method, path):
    """Returns the operation for a request, or None. Literal paths take precedence over templated
    ones.
    """
    path = path.partition('?')[0].removesuffix('/')
    for pattern in sorted(document()['paths'], key=lambda p: p.count('{')):
        if re.fullmatch(re.sub(r'\\{\w+\\}', '[^/]+', re.escape(pattern)), path):
            operation = document()['paths'][pattern].get(method.lower())
            if operation:
                return operation
    return None


def check_reply(method, path, http_status, content_type, body):
    """Raises an assertion error if the reply contradicts the document. An undocumented request must
    be rejected.
    """
    what = f'{method} {path}: HTTP {http_status}'
    operation = find_operation(method, path)
    if operation:
        response = operation['responses'].get(str(http_status))
        if not response:
            raise SpecViolation(
                f'{what} is not described; there are {", ".join(operation["responses"])}'
            )
    elif http_status in GENERIC_ERRORS:
        response = {
            'content': {'application/json': {'schema': {'$ref': '#/components/schemas/Failure'}}}
        }
    else:
        raise SpecViolation(f'{what}, but it is not described')
    content = resolve_reference(response)['content']
    kind = content_type.partition(';')[0].strip().lower()
    if kind not in content:
        raise SpecViolation(
            f'{what} is {content_type or "of no type"}, described as {", ".join(content)}'
        )
    if kind == 'application/gzip':
        body = gzip.decompress(body)
    text = body.decode() if isinstance(body, bytes) else body
    try:
        value = json.loads(text) if kind == 'application/json' else text
    except ValueError as error:
        raise SpecViolation(f'{what}: no JSON, {error}: {text[:500]}') from None
    violation = schema_violation(content[kind]['schema'], value)
    if violation:
        raise SpecViolation(f'{what}: {violation}\n{text[:2000]}')


# ---- the document ----


def walk(part, path=()):
    """Yields every object of the document with its key path, without descending into schemas and
    examples.
    """
    if isinstance(part, dict):
        yield path, part
    for key, value in (
        part.items()
        if isinstance(part, dict)
        else enumerate(part)
        if isinstance(part, list)
        else ()
    ):
        if key not in ('schema', 'example') and path[-1:] != ('schemas',):
            yield from walk(value, (*path, key))


def schemas():
    """Yields every top-level Schema Object with its location."""
    for name, schema in document()['components']['schemas'].items():
        yield f'schema {name}', schema
    for path, part in walk(document()):
        if 'schema' in part:
            yield '/'.join(map(str, path)), part['schema']


def as_3_0():
    """Returns the document converted to OpenAPI 3.0, without its schemas, which are validated
    separately.
    """
    old = copy.deepcopy(document())
    old['openapi'] = '3.0.3'
    del old['info']['summary'], old['info']['license']['identifier']
    old['components']['schemas'] = {name: {} for name in old['components']['schemas']}
    for _, part in walk(old):
        if 'schema' in part:
            part['schema'] = {}
    return old


def references(part):
    if isinstance(part, dict):
        if isinstance(part.get('$ref'), str):
            yield part
        part = list(part.values())
    for value in part if isinstance(part, list) else ():
        yield from references(value)


def find_schema_errors():
    """Validates the document against the official OpenAPI schema, and each of its schemas against
    JSON Schema.
    """
    if document()['openapi'] != '3.1.0':
        yield 'it is not OpenAPI 3.1.0'
    with open(OFFICIAL, encoding='utf-8') as f:
        for error in jsonschema.Draft4Validator(yaml.safe_load(f)).iter_errors(as_3_0()):
            yield f'{"/".join(map(str, error.absolute_path))}: {error.message[:300]}'
    for place, schema in schemas():
        try:
            jsonschema.Draft202012Validator.check_schema(schema)
        except jsonschema.SchemaError as error:
            yield f'{place}: {error.message}'


def find_reference_errors():
    used = set()
    for part in references(document()):
        try:
            resolve_reference(part)
        except SpecViolation as error:
            yield str(error)
        used.add(part['$ref'])
    for kind in ('parameters', 'responses', 'schemas'):
        for name in document()['components'][kind]:
            if f'#/components/{kind}/{name}' not in used:
                yield f'{kind} {name}: not used'


def find_example_errors():
    for path, part in walk(document()):
        violation = schema_violation(part['schema'], part['example']) if 'example' in part else None
        if violation:
            yield f'{"/".join(map(str, path))}: example: {violation}'


def find_operation_errors():
    seen = set()
    for path, operations in document()['paths'].items():
        for method, operation in operations.items():
            what = f'{method} {path}'
            if operation['operationId'] in seen:
                yield f'{what}: operationId {operation["operationId"]} is not the only one'
            seen.add(operation['operationId'])
            given = {
                p['name']
                for p in map(resolve_reference, operation.get('parameters', []))
                if p['in'] == 'path'
            }
            if given != set(re.findall(r'{(\w+)}', path)):
                yield f'{what}: parameters {given}'


def faults():
    """Returns the errors in the OpenAPI document. If it has structural errors, its examples and
    operations are not checked.
    """
    return [*find_schema_errors(), *find_reference_errors()] or [
        *find_example_errors(),
        *find_operation_errors(),
    ]


# ---- self-test of check_reply() ----

GOOD = '{"result": {"code": 0, "message": ""}, "cluster": {"name": "c", "status": "Normal"}}'
GONE = '{"result": {"code": 400, "message": "The requested URL has an error."}}'
REPLIES = [  # method, path, status, content type, body, expected error
    ('GET', '/api/v1/cluster', 200, 'application/json', GOOD, None),
    ('GET', '/api/v1/cluster/?x=1', 200, 'application/json; charset=utf-8', GOOD.encode(), None),
    ('GET', '/api/v1/cluster', 200, 'text/html', GOOD, 'text/html'),
    (
        'GET',
        '/api/v1/cluster',
        200,
        'application/json',
        GOOD.replace('Normal', 'Fine'),
        "cluster.status: 'Fine'",
    ),
    (
        'GET',
        '/api/v1/cluster',
        200,
        'application/json',
        GOOD.replace('"name": "c", ', ''),
        "'name' is a required property",
    ),
    ('GET', '/api/v1/cluster', 200, 'application/json', GOOD[:-1], 'no JSON'),
    ('GET', '/api/v1/cluster', 418, 'application/json', GONE, 'HTTP 418 is not described'),
    ('GET', '/api/v1/cluster', 500, 'application/json', GONE, "'cluster' is a required property"),
    ('GET', '/api/v1/groups/start', 400, 'application/json', GONE, None),
    ('POST', '/api/v1/groups/start', 409, 'application/json', GONE.replace('400', '409'), None),
    ('GET', '/api/v1/groups/start', 409, 'application/json', GONE, 'HTTP 409 is not described'),
    ('GET', '/nothing', 400, 'application/json', GONE, None),
    ('GET', '/nothing', 200, 'application/json', GOOD, 'not described'),
    ('PUT', '/api/v1/cluster', 405, 'application/json', GONE.replace('400', '0'), 'result.code'),
    ('GET', '/metrics', 200, 'text/plain; version=0.0.4', '# HELP holdfast_up x\n', None),
    ('GET', '/metrics', 200, 'text/plain; version=0.0.4', '', 'does not match'),
]


def unnoticed():
    for *reply, wrong in REPLIES:
        try:
            check_reply(*reply)
            message = None
        except SpecViolation as error:
            message = str(error)
        if (wrong is None) != (message is None) or wrong and wrong not in message:
            yield f'check_reply{tuple(reply)}: {message}, not {wrong}'
