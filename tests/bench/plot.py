# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws bar charts as SVG.

The output is deterministic. The chart has its own background, so that it is legible on any page.
"""
from xml.sax.saxutils import escape

# The total width of a chart, and the left and right edges of the area for the bars. The value label
# follows its bar.
WIDTH, LEFT, RIGHT = 760, 130, 620
BAR, ROW, HEAD, GAP = 12, 20, 24, 12  # heights in pixels
COMPETITORS = ('keepalived', 'Node.js', 'fence_redfish', 'Pacemaker', 'plain', 'control')
STYLE = """
text { font: 13px system-ui, sans-serif; fill: var(--text); stroke: var(--paper); stroke-width: 4; \
paint-order: stroke }
.title { font-weight: 600; font-size: 15px }
.what { font-weight: 600 }
.paper { fill: var(--paper) }
.own { fill: var(--own); stroke: var(--own) }
.other { fill: var(--other); stroke: var(--other) }
svg { --paper: #fff; --text: #1f2328; --own: #0969da; --other: #818b98 }
@media (prefers-color-scheme: dark) {
  svg { --paper: #0d1117; --text: #e6edf3; --own: #58a6ff; --other: #7d8590 }
}
"""


def format_number(value):
    """Formats a value with two or three significant digits."""
    digits = 0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3
    return f'{value:,.{digits}f}'.rstrip('0').rstrip('.') if digits else f'{value:,.0f}'


def format_bar_label(bar, unit):
    _, value, longest = bar
    return (
        f'{format_number(value)}{f" / {format_number(longest)}" if longest is not None else ""} '
        f'{unit}'
    ).strip()


def draw_panel(top, what, unit, bars):
    """Draws one comparison with its own scale. `bars` are (name, value, maximum or None)."""
    widest = max(longest or value for _, value, longest in bars) or 1
    x = lambda value: round(LEFT + (RIGHT - LEFT) * value / widest, 1)
    drawn, texts = [], [f'<text class="what" x="16" y="{top + 14}">{escape(what)}</text>']
    y = top + HEAD
    for bar in bars:
        name, value, longest = bar
        kind, middle = 'other' if name in COMPETITORS else 'own', y + BAR // 2
        drawn.append(
            f'<rect class="{kind}" x="{LEFT}" y="{y}" width="{max(1, x(value) - LEFT):.1f}" '
            f'height="{BAR}" stroke="none"/>'
        )
        if longest is not None:
            drawn.append(
                f'<path class="{kind}" d="M{x(value)} {middle}H{x(longest)}m0 -4v8" '
                'stroke-width="2"/>'
            )
        texts.append(
            f'<text x="16" y="{y + 11}">{escape(name)}</text>'
            f'<text x="{x(max(value, longest or 0)) + 8:.1f}" '
            f'y="{y + 11}">{escape(format_bar_label(bar, unit))}</text>'
        )
        y += ROW
    return drawn + texts, y + GAP


def draw(title, panels):
    """Returns the SVG text. `panels` is a list of (caption, unit, bars)."""
    body, y = [], 44
    for p in panels:
        lines, y = draw_panel(y, *p)
        body += lines
    description = '. '.join(
        f'{what}: ' + ', '.join(f'{bar[0]} {format_bar_label(bar, unit)}' for bar in bars)
        for what, unit, bars in panels
    )
    return '\n'.join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {y}" width="{WIDTH}" '
            f'height="{y}" role="img" '
            'aria-labelledby="title figures">',
            f'<title id="title">{escape(title)}</title>',
            f'<desc id="figures">{escape(description)}.</desc>',
            f'<style>{STYLE}</style>',
            f'<rect class="paper" width="{WIDTH}" height="{y}"/>',
            f'<text class="title" x="16" y="26">{escape(title)}</text>',
            *body,
            '</svg>',
            '',
        ]
    )
