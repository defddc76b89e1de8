# SPDX-License-Identifier: GPL-3.0-or-later
# Two machines with a floating IP: ansible-playbook -i inventory.yml site.yml
- hosts: front
  become: true
  gather_facts: false # the role does not use Ansible facts
  roles: [holdfast]
  tasks:
    - name: Show the cluster status
      ansible.builtin.debug: {msg: "{{ holdfast_status.verdict.text }}"}
      run_once: true
