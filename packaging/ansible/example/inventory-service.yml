# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes, a witness and nginx. Install nginx on n1 and n2 first.
front:
  hosts:
    n1: {ansible_host: 10.0.0.1}
    n2: {ansible_host: 10.0.0.2}
    n3: {ansible_host: 10.0.0.3, holdfast_witness: true}
  vars:
    holdfast_cluster: front
    holdfast_services:
      - {units: [nginx], address: 10.0.0.100/24, options: [--isolate]}
