# SPDX-License-Identifier: GPL-3.0-or-later
# Updates all nodes one at a time, without an outage:
#   ansible-playbook -i node1,node2,node3 reboot-ansible.yml
# A node's groups move away before it reboots, and the next node waits until it has returned.
- hosts: all
  serial: 1
  become: true
  tasks:
    - name: Install updates
      ansible.builtin.apt:
        update_cache: true
        upgrade: dist
    - name: Check whether a reboot is required
      ansible.builtin.stat:
        path: /run/reboot-required
      register: required
    - name: Move the groups away
      ansible.builtin.command: holdfast may reboot --take --wait --timeout 1800
      when: required.stat.exists
    - name: Reboot
      ansible.builtin.reboot:
      when: required.stat.exists
