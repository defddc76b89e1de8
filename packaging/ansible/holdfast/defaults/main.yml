# SPDX-License-Identifier: GPL-3.0-or-later
# Variables of the holdfast role. See `man holdfast-ansible` for examples.

# The package to install: its name in an APT or DNF repository, or the path of a .deb or .rpm file
# on the control machine. Use '' if it is already installed.
holdfast_package: holdfast

# The complete configuration, as described in holdfast.conf(5). By default it is generated from the
# variables below.
holdfast_config: "{{ lookup('ansible.builtin.template', 'holdfast.conf.j2') }}"

holdfast_cluster: holdfast      # name of the cluster
holdfast_ip: ''                 # floating IP, such as 10.0.0.100/24; creates a group for it
holdfast_arbiter: ''            # for two nodes: an external address that always answers ping, usually the gateway
holdfast_detection_time: ''     # how fast a failure is detected, such as 250ms; '' selects the default
holdfast_firewalld: true        # open the cluster ports if firewalld is running
holdfast_more: ''               # additional configuration sections, such as monitors

# Installed services to protect with `holdfast service add`, instead of holdfast_ip. For example:
# [{units: [nginx], address: 10.0.0.100/24, options: [--isolate]}]
holdfast_services: []

# Per-node variables. The node name must equal the host name.
holdfast_node: "{{ (holdfast_found.stdout | from_json).name }}"
holdfast_witness: false         # the machine only votes, and gets neither the cluster key nor the configuration
holdfast_links: ["{{ (holdfast_found.stdout | from_json).address }}"]

# Allows a brief stop of groups whose resources change. Otherwise such a change is refused.
holdfast_stop_groups: false
