# SPDX-License-Identifier: GPL-3.0-or-later
# The configuration of `make docs`. The navigation comes from docs/README.md.
site_name: Holdfast manual
site_dir: build/docs
use_directory_urls: false
hooks: [docs/site/hooks.py]
extra_css: [site/manual.css]
theme:
  name: readthedocs
  highlightjs: false  # it would be loaded from the internet
  navigation_depth: 2
markdown_extensions:
  - toc: {permalink: "#"}
