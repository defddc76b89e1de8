# SPDX-License-Identifier: GPL-3.0-or-later
"""Describes each interface of this build as a series of facts, in the form "SUBJECT: PROPERTY"."""
import functools
import json
import re
import subprocess
from pathlib import Path

from harness import BUILD, TOP

PLACEHOLDER = 'x'  # every string in the generated status


def run(program, *arguments, text=None):
    command = [f'{BUILD}/test/{program}', *arguments]
    done = subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True)
    return done.stdout.splitlines()


def table(name):
    return run('compat_tables', name)


def problem_codes():
    """Returns (code, object type, usual severity) for each kind of problem."""
    text = Path(TOP, 'agent/manager/report/health_codes.h').read_text()
    found = re.findall(r'(?m)^PROBLEM\(\w+, "([a-z-]+)", "(\w+)", (\w+)', text)
    assert len(found) == text.count('\nPROBLEM('), 'unknown syntax'
    return [(c, t, s.replace('HEALTHY', 'info').replace('_', '-').lower()) for c, t, s in found]


def formats():
    return run('compat_formats', *sorted(Path(TOP, 'tests/compat/samples').glob('*.conf')))


# ---- The Varlink interface, which defines the JSON of the local socket and of `--json` ----


@functools.cache
def varlink_declarations():
    """Returns a dict that maps (keyword, name) to the declaration's field lists. A method has two
    lists, and each list is a dict from field names to types."""
    text = re.sub('#.*', '', Path(TOP, 'build/schema/io.holdfast.Agent.varlink').read_text())
    pattern = r'(?m)^(type|method|error) (\w+) ?\(([^()]*)\)(?: -> \(([^()]*)\))?\s*$'
    found = re.findall(pattern, text)
    assert len(found) == len(re.findall('(?m)^(type|method|error) ', text)), 'unknown syntax'
    return {
        (keyword, name): [dict(re.findall(r'(\w+): *([^,\s]+)', fields)) for fields in lists]
        for keyword, name, *lists in found
    }


def split_type(text):
    """Splits a type such as "?[]Link" into its prefix, its name, and its fields if it has any."""
    prefix, name = re.fullmatch(r'((?:\?|\[\]|\[string\])*)(\w+)', text).groups()
    return prefix, name, varlink_declarations().get(('type', name), [None])[0]


def varlink_fields(path, fields, is_input):
    """Yields the facts about `fields`. Types are expanded, because clients do not see their
    names."""
    for field, text in fields.items():
        prefix, name, inner = split_type(text)
        yield f'{path}.{field}: {prefix.lstrip("?")}{"object" if inner else name}'
        if not prefix.startswith('?'):
            yield f'{path}: requires {field}' if is_input else f'{path}.{field}: never null'
        yield from varlink_fields(f'{path}.{field}', inner or {}, is_input)


def varlink():
    for (keyword, name), (first, second) in varlink_declarations().items():
        if keyword == 'method':
            yield f'{name} input: exists'
            yield from varlink_fields(f'{name} input', first, True)
            yield from varlink_fields(f'{name} output', second, False)
        elif keyword == 'error':
            yield f'error {name}: exists'
            yield from varlink_fields(f'error {name}', first, False)


# ---- Metrics ----


def example_value(text):
    """Returns a value of a Varlink type in which no field is null and no list is empty."""
    prefix, name, fields = split_type(text)
    if fields:
        value = {field: example_value(inner) for field, inner in fields.items()}
    else:
        value = {'bool': True, 'int': 1, 'float': 1.0, 'string': PLACEHOLDER, 'object': {}}[name]
    for container in reversed(re.findall(r'\[\w*\]', prefix)):
        value = [value] if container == '[]' else {PLACEHOLDER: value}
    return value


def metrics():
    """Passes a status with every field through the API server's formatter."""
    for line in run('compat_tables', 'metrics', text=json.dumps(example_value('Status'))):
        if kind := re.fullmatch(r'# TYPE (\w+) (\w+)', line):
            yield f'{kind[1]}: {kind[2]}'
        elif not line.startswith('#'):
            name, labels = re.match(r'\w+', line)[0], dict(re.findall(r'(\w+)="([^"]*)"', line))
            yield f'{name}: labels {{{", ".join(sorted(labels))}}}'
            yield from (f'{name}: {k}="{v}"' for k, v in labels.items() if v != PLACEHOLDER)


# ---- REST. The tests in tests/rest check the real replies against the same document. ----


@functools.cache
def openapi():
    return json.loads(Path(TOP, 'build/schema/openapi.json').read_text())


def resolve(node):
    while '$ref' in node:
        node = functools.reduce(dict.get, node['$ref'].split('/')[1:], openapi())
    return node


def schema_facts(path, schema, is_input):
    schema = resolve(schema)
    if 'type' in schema:
        yield f'{path}: {json.dumps(schema["type"])}'
    for value in schema.get('enum', [schema['const']] if 'const' in schema else []):
        yield f'{path}: value {json.dumps(value)}'
    for part in schema.get('allOf', []) + schema.get('anyOf', []) + schema.get('oneOf', []):
        yield from schema_facts(path, part, is_input)
    for name in schema.get('required', []):
        yield f'{path}: {"requires" if is_input else "always has"} {name}'
    for name, inner in schema.get('properties', {}).items():
        yield from schema_facts(f'{path}.{name}', inner, is_input)
    if 'items' in schema:
        yield from schema_facts(f'{path}[]', schema['items'], is_input)


def content_facts(path, holder, is_input):
    for media_type, content in holder.get('content', {}).items():
        yield f'{path}: {media_type}'
        yield from schema_facts(path, content.get('schema', {}), is_input)


def rest():
    for url, item in openapi()['paths'].items():
        for method in {'get', 'post', 'put', 'delete'}.intersection(item):
            name, operation = f'{method.upper()} {url}', item[method]
            yield f'{name}: exists'
            for parameter in map(resolve, operation.get('parameters', [])):
                yield f'{name}: {parameter["in"]} parameter {parameter["name"]}'
                if parameter.get('required'):
                    yield f'{name}: requires {parameter["name"]}'
            body = resolve(operation.get('requestBody', {}))
            if body.get('required'):
                yield f'{name}: requires a body'
            yield from content_facts(f'{name} body', body, True)
            for status, response in operation['responses'].items():
                # All operations share their error replies, so these are recorded only once.
                owner = name if status < '400' else 'any request'
                yield from content_facts(f'{owner} {status}', resolve(response), False)
