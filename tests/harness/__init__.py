# SPDX-License-Identifier: GPL-3.0-or-later
"""Code that all test directories share. See tests/harness/README.md."""
import os

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.join(TOP, os.environ.get('BUILD', 'build'))
BIN = os.path.join(BUILD, 'bin')
SESSION_VARIABLE = 'HOLDFAST_TEST_SESSION'


def session_path(name):
    """Returns the path of a file that all processes of one pytest session share."""
    return os.path.join(os.environ[SESSION_VARIABLE], name)
