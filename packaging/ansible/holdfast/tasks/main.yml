# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the variables
  ansible.builtin.assert:
    that: not (holdfast_ip and holdfast_services)
    fail_msg: Set holdfast_ip or holdfast_services, but not both. Each service has its own address.
    quiet: true
  when: holdfast_services | length > 0

- name: Copy the package
  ansible.builtin.copy: {src: "{{ holdfast_package }}", dest: "/var/cache/{{ holdfast_package | basename }}", mode: '0644'}
  when: "'/' in holdfast_package"

- name: Install the copied RPM
  ansible.builtin.dnf: {name: "/var/cache/{{ holdfast_package | basename }}", disable_gpg_check: true}
  when: "'/' in holdfast_package and holdfast_package.endswith('.rpm') and not ansible_check_mode"

- name: Install the copied DEB
  ansible.builtin.apt: {deb: "/var/cache/{{ holdfast_package | basename }}"}
  when: "'/' in holdfast_package and not holdfast_package.endswith('.rpm') and not ansible_check_mode"

- name: Install the package from a repository
  ansible.builtin.package: {name: "{{ holdfast_package }}"}
  when: "holdfast_package != '' and '/' not in holdfast_package"

# Gathering Ansible's own facts would take five times as long.
- name: Inspect this node
  ansible.builtin.shell: |
    is() { "$@" >/dev/null 2>&1 && echo true || echo false; }
    cat <<END
    {"name": "$(uname -n)", "address": "$(ip -4 -o route get 192.0.2.1 2>/dev/null | sed 's/.* src \([0-9.]*\).*/\1/')",
     "package": $(is command -v holdfast), "key": $(is test -e /etc/holdfast/key), "config": $(is test -e /etc/holdfast/holdfast.conf),
     "runs": $(is systemctl is-active holdfast), "enabled": $(is systemctl is-enabled holdfast),
     "full_witness": $(is sh -c 'grep -q "witness *= *true" $0 && ! grep -q "witness_key *=" $0' /etc/holdfast/holdfast.conf),
     "witness_key": "$(sed -n 's/.*witness_key *= *"\([0-9a-f]*\)".*/\1/p' /etc/holdfast/holdfast.conf 2>/dev/null | head -n 1)",
     "new_key": "$(od -A n -t x1 -N 32 /dev/urandom | tr -d ' \n')",
     "firewalld": $(is firewall-cmd --state), "added": "$(sed '1,/^# The role keeps/d' /etc/holdfast/holdfast.conf 2>/dev/null | base64 -w 0)"}
    END
  register: holdfast_found
  changed_when: false
  check_mode: false
  no_log: true

- name: Record the state of this node
  ansible.builtin.set_fact:
    holdfast_here: "{{ holdfast_found.stdout | from_json | combine({'name': holdfast_node, 'links': holdfast_links, 'witness': holdfast_witness | bool}) }}"
  no_log: true

# A witness may be a node of another cluster, so its own files say nothing about this one. A witness
# that is a full node stays one until the administrator converts it.
- name: Record the state of the cluster
  ansible.builtin.set_fact:
    holdfast_first_node: "{{ _nodes[0].inventory_hostname }}"
    holdfast_witness_key: >-
      {{ '' if _nodes | selectattr('holdfast_here.full_witness') | list
         else (_nodes | map(attribute='holdfast_here.witness_key') | select | list + [_nodes[0].holdfast_here.new_key]) | first }}
    holdfast_running: "{{ _nodes | selectattr('holdfast_here.runs') | map(attribute='inventory_hostname') | list }}"
    holdfast_key_from: "{{ (_nodes | selectattr('holdfast_here.key') | list + _nodes)[0].inventory_hostname }}"
    # What `service add` has written, preferably from a running node.
    holdfast_added: "{{ (_nodes | selectattr('holdfast_here.runs') | list + _nodes | selectattr('holdfast_here.config') | list + _nodes)[0].holdfast_here.added | b64decode }}"
  vars:
    _nodes: "{{ ansible_play_hosts | map('extract', hostvars) | rejectattr('holdfast_here.witness') | list }}"
  no_log: true

- name: Record whether this machine runs holdfastd or holdfast-witness
  ansible.builtin.set_fact:
    holdfast_unit: "{{ 'holdfast-witness' if holdfast_here.witness and 'witness_key' in holdfast_config else 'holdfast' }}"

# firewalld learns of a new package's services only in a reload.
- name: Open the cluster ports in the firewalld zone of each link
  ansible.builtin.shell: |
    set -e
    for address in {{ holdfast_links | map('quote') | join(' ') }}; do
      [ -n "$address" ] || continue
      interface=$(ip -o address show to "$address" | awk '{ print $2; exit }')
      zone=$(firewall-cmd --get-zone-of-interface="$interface") || zone=$(firewall-cmd --get-default-zone)
      firewall-cmd -q --zone="$zone" --query-service={{ holdfast_unit }} && continue
      echo changed
      {{ 'continue' if ansible_check_mode else '' }}
      firewall-cmd -q --reload
      firewall-cmd -q --permanent --zone="$zone" --add-service={{ holdfast_unit }}
      firewall-cmd -q --reload
    done
  register: holdfast_opened
  changed_when: "'changed' in holdfast_opened.stdout"
  check_mode: false
  when: holdfast_here.firewalld and holdfast_firewalld | bool

- name: Generate or read the cluster key
  ansible.builtin.shell: "[ -e /etc/holdfast/key ] || holdfast keygen /etc/holdfast/key >&2 && cat /etc/holdfast/key"
  register: holdfast_key_read
  changed_when: not holdfast_here.key
  when:
    - inventory_hostname == holdfast_key_from
    - ansible_play_hosts | map('extract', hostvars) | selectattr('holdfast_unit', 'eq', 'holdfast') | rejectattr('holdfast_here.key') | list | length > 0
  no_log: true

- name: Copy the key to nodes that have none
  ansible.builtin.shell: {cmd: umask 077 && cat >/etc/holdfast/key, stdin: "{{ hostvars[holdfast_key_from].holdfast_key_read.stdout | default('') }}"}
  when: holdfast_unit == 'holdfast' and not holdfast_here.key and inventory_hostname != holdfast_key_from
  no_log: true

# The witness comes first, because a running cluster needs its vote to complete the change.
- name: Set up the witness
  when: holdfast_unit == 'holdfast-witness' and holdfast_here.package and not ansible_check_mode
  block:
    - name: Issue the ticket on a node
      ansible.builtin.shell:
        cmd: |
          umask 077
          file=$(mktemp) && trap 'rm -f "$file"' EXIT && cat >"$file" && holdfast config ticket "$file"
        stdin: "{{ holdfast_config }}"
      delegate_to: "{{ holdfast_first_node }}"
      register: holdfast_ticket
      changed_when: false
      failed_when: false
      no_log: true

    - name: Check that the node has issued a ticket
      ansible.builtin.assert: {that: holdfast_ticket.rc == 0, fail_msg: "{{ holdfast_ticket.stderr }}", quiet: true}

    - name: Enable and start the witness
      ansible.builtin.systemd: {name: holdfast-witness, state: started, enabled: true}

    - name: Add the cluster to the witness
      ansible.builtin.command: {cmd: holdfast-witness add --json, stdin: "{{ holdfast_ticket.stdout }}"}
      register: holdfast_served
      changed_when: holdfast_served.rc == 0 and (holdfast_served.stdout | from_json).changed
      no_log: true

# The change is atomic across all nodes. Unchanged groups keep running.
- name: Apply the configuration to the running cluster
  ansible.builtin.shell:
    cmd: |
      umask 077
      file=$(mktemp) && trap 'rm -f "$file"' EXIT && cat >"$file" &&
      holdfast config apply --json {{ '--dry-run' if ansible_check_mode else '--yes' }} {{ '--stop-groups' if holdfast_stop_groups else '' }} "$file"
    stdin: "{{ holdfast_config }}"
  register: holdfast_applied
  changed_when: holdfast_applied.rc == 0 and ((holdfast_applied.stdout | from_json).applied or (holdfast_applied.stdout | from_json).differences | length > 0)
  check_mode: false
  when: inventory_hostname == holdfast_running | first | default('')

# The change is tried on a copy of the file first. The sections that Holdfast maintains, such as
# volumes, are preserved. This must also work while the node's storage is disconnected.
- name: Write the configuration of a stopped cluster
  ansible.builtin.shell:
    cmd: |
      umask 077
      file=/etc/holdfast/holdfast.conf
      tmp=$(mktemp -d) && trap 'rm -r "$tmp"' EXIT && cd "$tmp" && cat >new && holdfast config check --allow-missing-disks new >&2 || exit
      [ ! -e $file ] || cp $file copy
      holdfast config apply --offline --config "$tmp/copy" new && ! cmp -s copy $file || exit 0
      echo changed
      {{ 'exit' if ansible_check_mode else '' }}
      holdfast config apply --offline new
    stdin: "{{ holdfast_config }}"
  register: holdfast_written
  changed_when: "'changed' in holdfast_written.stdout"
  check_mode: false
  when: holdfast_unit == 'holdfast' and holdfast_here.package and (holdfast_running | length == 0 or not holdfast_here.config)

- name: Enable and start Holdfast
  ansible.builtin.systemd: {name: holdfast, state: started, enabled: true}
  when: holdfast_unit == 'holdfast' and holdfast_here.package and not (holdfast_here.runs and holdfast_here.enabled)

# The command checks all nodes, and undoes its changes if it fails. The nodes may still be starting.
- name: Add the services
  ansible.builtin.shell: |
    for i in $(seq 150); do holdfast status >/dev/null 2>&1 && break; sleep 0.2; done
    holdfast service add --yes --address {{ ([item.address] + item.options | default([]) + ['--'] + item.units) | map('quote') | join(' ') }}
  loop: "{{ holdfast_services }}"
  when:
    - inventory_hostname == holdfast_first_node
    - not holdfast_added is search('address = "' ~ item.address.split('/')[0] | regex_escape ~ '[/"]')

- name: Wait until the groups run
  ansible.builtin.shell: |
    for i in $(seq 300); do
      said=$(holdfast status --local --json)
      [ $? -le 1 ] && echo "$said" | grep -q '"quorate": *true' && break
      sleep 0.2
    done
    echo "$said"
  register: holdfast_asked
  changed_when: false
  check_mode: false
  run_once: true
  delegate_to: "{{ holdfast_first_node }}"
  when: holdfast_here.runs or (holdfast_here.package and not ansible_check_mode)

- name: Read the cluster status
  ansible.builtin.set_fact: {holdfast_status: "{{ holdfast_asked.stdout | from_json if holdfast_asked.stdout is defined else _none }}"}
  vars:
    _none: {verdict: {level: unknown, text: Holdfast does not run yet, reasons: []}}

- name: Verify the cluster status
  ansible.builtin.assert:
    that: holdfast_status.verdict.level not in ['down', 'no quorum']
    fail_msg: "{{ holdfast_status.verdict.text }}: {{ holdfast_status.verdict.reasons | join('; ') }}"
    quiet: true
