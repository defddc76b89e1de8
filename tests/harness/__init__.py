# SPDX-License-Identifier: GPL-3.0-or-later
"""Code that all test directories share. See tests/harness/README.md."""
import os

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.join(TOP, os.environ.get('BUILD', 'build'))
BIN = os.path.join(BUILD, 'bin')
