# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluates Pacemaker rules for a node at the current time."""
import datetime
import re

from .target import ImportRejected

INFINITY = 1000000
SCORE = re.compile(r'[+-]?(\d{1,15}|INFINITY)', re.A)
VARYING = None  # a rule result that is neither always true nor always false, or is unknown

CONSTANT_ATTRIBUTES = {'#uname', '#id', '#kind'}
VOLATILE_ATTRIBUTES = {'#is_dc', '#role'}


def parse_score(text, default=0):
    if text is None or not SCORE.fullmatch(text.strip()):
        return default
    text = text.strip()
    value = INFINITY if text.endswith('INFINITY') else int(text.lstrip('+-'))
    return max(-INFINITY, min(INFINITY, -value if text.startswith('-') else value))


def add_scores(a, b):
    if -INFINITY in (a, b):
        return -INFINITY
    if INFINITY in (a, b):
        return INFINITY
    return max(-INFINITY, min(INFINITY, a + b))


def compile_name_pattern(text):
    """Compiles a Pacemaker name pattern into a match function. Raises re.error if the pattern could
    backtrack excessively, or has different meanings in POSIX and Python syntax."""
    if len(re.findall(r'[*+?{]', text)) > 3 or re.search(r'\)[*+?{]|\[[:.=]|\\\w', text):
        raise re.error('strange')
    try:
        return re.compile(text).search
    except (OverflowError, RecursionError):
        raise re.error('too large') from None


def parse_iso_datetime(text):
    """Parses the common forms of ISO 8601. Returns None for anything else."""
    text = (text or '').strip().replace('Z', '+00:00')
    for form in (text, text[:19], text[:10]):
        try:
            at = datetime.datetime.fromisoformat(form)
        except ValueError:
            continue
        return at.replace(tzinfo=None)
    return None


def evaluate_date_expression(expression, now):
    """Returns (holds, changes): whether the expression is true now, and whether that will change.
    `holds` is VARYING for a recurring or unsupported expression.
    """
    operation = expression.get('operation', 'in_range')
    start, end = parse_iso_datetime(expression.get('start')), parse_iso_datetime(
        expression.get('end')
    )
    if operation == 'gt' and start:
        return start < now, start >= now
    if operation == 'lt' and end:
        return now < end, now < end
    if operation == 'in_range' and (start or end) and not expression.all('duration'):
        holds = (not start or start <= now) and (not end or now <= end)
        return holds, bool((start and start > now) or (end and end >= now))
    return VARYING, True


OPERATIONS = {
    'lt': lambda c: c < 0,
    'gt': lambda c: c > 0,
    'lte': lambda c: c <= 0,
    'gte': lambda c: c >= 0,
    'eq': lambda c: c == 0,
    'ne': lambda c: c != 0,
}


def compare_attribute_values(left, right, kind):
    if kind in ('integer', 'number', 'version') or (
        kind is None and re.fullmatch(r'-?\d+', right or '', re.A)
    ):

        def numbers(text):
            return [int(n) for n in re.findall(r'-?\d{1,18}', text, re.A)] or [0]

        left, right = numbers(left), numbers(right)
    return (left > right) - (left < right)


class RuleResult:
    """The result of a rule for one node.

    `holds` is True, False, or None if the result varies. `changes` means that a future date will
    change it. `attributes` are the node attributes that the rule uses, except for constant ones.
    """

    def __init__(self):
        self.holds, self.changes, self.attributes = True, False, set()
        self.unknown = None  # an attribute whose comparison the importer cannot evaluate


def evaluate_attribute_expression(expression, node, outcome):
    name, operation = expression.get('attribute', ''), expression.get('operation', '')
    value = node.get(name)
    if name not in CONSTANT_ATTRIBUTES:
        outcome.attributes.add(name)
    # The value to compare with is a parameter or meta attribute of the resource.
    if name in VOLATILE_ATTRIBUTES or expression.get('value-source', 'literal') != 'literal':
        outcome.unknown = outcome.unknown or name
        return VARYING
    if operation in ('defined', 'not_defined'):
        return (value is not None) == (operation == 'defined')
    if operation not in OPERATIONS:
        raise ImportRejected(expression.line, f'"{operation[:40]}" is not a valid rule operation')
    if value is None:
        return operation == 'ne'
    return OPERATIONS[operation](
        compare_attribute_values(value, expression.get('value') or '', expression.get('type'))
    )


def evaluate_rule(rule, node, now, outcome=None):
    """Evaluates a rule. `node` maps the node's attribute names to their values."""
    outcome = outcome or RuleResult()
    found = []
    for part in rule.children:
        if part.tag == 'expression':
            found.append(evaluate_attribute_expression(part, node, outcome))
        elif part.tag == 'date_expression':
            holds, changes = evaluate_date_expression(part, now)
            outcome.changes |= changes
            found.append(holds)
        elif part.tag == 'rule':
            found.append(evaluate_rule(part, node, now, outcome).holds)
        else:
            found.append(VARYING)
    either = rule.get('boolean-op', 'and').lower() == 'or'
    decisive = True if either else False
    outcome.holds = decisive if decisive in found else VARYING if VARYING in found else not decisive
    return outcome
