# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out which privileges the tests have on this machine."""
import functools
import os


@functools.lru_cache(None)
def has_full_root():
    return os.geteuid() == 0


def has_namespaces():
    return has_full_root()


def skip_reason(marker):
    """Returns why tests with the marker `root` or `netns` cannot run here, or None if they can."""
    return None if has_full_root() else 'needs root'
