# SPDX-License-Identifier: GPL-3.0-or-later
# What the role holdfast can be told; man holdfast-ansible has examples.

# Package to install: its name in an archive of apt or dnf, or the path of a .deb on this machine. '': it is installed already.
holdfast_package: holdfast

# The whole configuration, as man holdfast.conf describes it. By default it is made of the variables below.
holdfast_config: "{{ lookup('ansible.builtin.template', 'holdfast.conf.j2') }}"

holdfast_cluster: holdfast      # name of the cluster
holdfast_ip: ''                 # floating IP, such as 10.0.0.100/24; makes a group that has it
holdfast_arbiter: ''            # for two nodes: an address outside both that always answers ping, mostly the gateway
holdfast_detection_time: ''     # how fast a failure is detected, such as 250ms; '': as Holdfast chooses
holdfast_more: ''               # more sections of the configuration, such as monitors

# Of each node. Its name has to be its host name.
holdfast_node: "{{ (holdfast_found.stdout | from_json).name }}"
holdfast_links: ["{{ (holdfast_found.stdout | from_json).address }}"]

# Groups whose resources change have to stop for a moment. Without this such a change is refused.
holdfast_stop_groups: false
