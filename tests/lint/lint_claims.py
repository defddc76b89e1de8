# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that no document promises more than docs/guarantees.md does."""
import re

from lint_cache import snapshot

DOCUMENTS = r'README\.md|docs/(?!decisions/).*\.(md|[1-9])|packaging/.*'
RISK_KEY = re.compile(r'accept_split_brain_risk["\']?\s*[=:]\s*(true|yes)', re.I)

# Claims that documents must not make, because they are false for some or all clusters.
TOO_STRONG = [
    r'(services?|programs?) never runs? (on two \w+|twice)',
    r'never (runs? )?(on|to) two \w+ at once',
    r'\bno split brain\b',
    r'overload is no failure',
    r'blocks all traffic',
    r'loses its (power or its )?network is no risk',
]

# Each entry is (files, subject, limitation). In these files, a paragraph that mentions the subject
# must also state the limitation.
LIMITS = [
    (r'README\.md', r'\boverload\b|no CPU time', 'stall_timeout'),
    (r'README\.md', r'kernel (stops|enforces)|filter blocks', 'XDP'),
    (r'README\.md', r'two nodes are enough', 'both nodes serve'),
    (r'README\.md', r'volumes are replicated', 'simulated DRBD'),
    (r'README\.md', r'keeps services running', r'\(docs/guarantees\.md\)'),
    (r'README\.md|docs/install\.md', r'(?<!# )\bRHEL\b', 'never been built'),
    (r'include/schema/group\.h', r'KEY\("accept_split_brain_risk', 'pulled network cable'),
]


def paragraphs(text):
    """Yields the line number and the text of each paragraph, list item and table row."""
    line = 1
    for part in re.split(r'(?m)^(?=$|- |\||\.(?:PP|TP|IP|SH|SS)\b)', text):
        yield line + part.startswith('\n'), ' '.join(part.split())
        line += part.count('\n')


def examples(path, text):
    """Returns the examples of a document, which readers would copy. The prose is left out, because
    it may mention a risky key in order to explain it.
    """
    if re.search(r'\.[1-9]$', path):
        return re.findall(r'(?ms)^\.(?:EX|nf|Bd)\b.*?^\.(?:EE|fi|Ed)\b', text)
    if path.endswith('.md'):
        return re.findall(r'(?ms)^```.*?^```|^(?: {4}|\t)[^\n]*', text)
    return [text]


def claims(paths):
    for path in paths:
        text = snapshot(path).text
        if any(RISK_KEY.search(example) for example in examples(path, text)):
            yield f'{path}: an example sets accept_split_brain_risk; use a watchdog or fencing'
        for line, paragraph in paragraphs(text):
            for pattern in TOO_STRONG:
                if match := re.search(pattern, paragraph, re.I):
                    yield f'{path}:{line}: "{match[0]}" is stronger than docs/guarantees.md'
            for files, subject, limit in LIMITS:
                if (
                    re.fullmatch(files, path)
                    and (match := re.search(subject, paragraph, re.I))
                    and not re.search(limit, paragraph)
                ):
                    yield f'{path}:{line}: "{match[0]}" lacks its limit ({limit})'
