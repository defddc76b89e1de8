# SPDX-License-Identifier: GPL-3.0-or-later
"""Migration from other cluster managers. ../README.md describes the modules."""
