# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: holdfast
  author: The Holdfast team
  description: Creates a Holdfast cluster and applies configuration changes online
  license: GPL-3.0-or-later
  min_ansible_version: '2.14'
  platforms: [{name: Debian, versions: [bookworm, trixie]}, {name: EL, versions: ['9']}]
dependencies: []
