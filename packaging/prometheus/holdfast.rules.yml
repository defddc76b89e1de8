# SPDX-License-Identifier: GPL-3.0-or-later
# Alerts for Holdfast clusters, based on the metrics of holdfast-rest on every node. Each cluster is
# a separate job, as in prometheus.yml in this directory. No alert fires for a move, stop or restart
# by command, or in maintenance mode.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastGroupDown
        expr: |
          max by (job, group) (holdfast_group_wanted) == 1
          unless max by (job, group) (holdfast_group_online) == 1
          unless max by (job, group) (holdfast_group_service{service=~"stopped|elsewhere"}) == 1
          unless max by (job, group) (holdfast_group_managed) == 0
          unless on (job) max by (job) (holdfast_suspended) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} serves no clients"
          description: "On a node of the cluster: holdfast status"
      - alert: HoldfastGroupTwice
        expr: sum by (job, group) (holdfast_group_here) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} is served by more than one node"
          description: "On both nodes: holdfast status. Stop holdfastd on the one that is cut off."
      - alert: HoldfastNodeLost
        expr: |
          max by (job, server) (
            holdfast_server_state{state=~"silent|cut-off|stalled|isolated|quarantined"} == 1
            and on (job, instance) holdfast_quorate == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.server }} is not in the cluster, and was not stopped by command"
          description: "On another node: holdfast status"
      - alert: HoldfastFailover
        expr: max by (job, group) (increase(holdfast_group_failovers_total[10m])) > 0
        labels: {severity: info}
        annotations:
          summary: "group {{ $labels.group }} has failed over"
          description: "Why, and how long it took: holdfast explain {{ $labels.group }}"
      - alert: HoldfastAtRisk
        expr: |
          max by (job) (holdfast_at_risk == 1 and on (job, instance) holdfast_quorate == 1)
          unless on (job) max by (job) (holdfast_suspended) == 1
          unless on (job) max by (job) (holdfast_server_state{state="left"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one more failure can stop groups of {{ $labels.job }}"
          description: "What helps: holdfast status"
      - alert: HoldfastFencingFails
        expr: max by (job, server) (holdfast_fencing_check{check="Error"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "no fencing device of node {{ $labels.server }} responds"
          description: "Check: holdfast fence status {{ $labels.server }}"
      - alert: HoldfastStateNotWritten
        expr: holdfast_store_ok == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its state directory, such as on a full disk"
          description: "The reason: holdfast events"
      - alert: HoldfastLinkDown
        expr: holdfast_link_up == 0 and on (job, instance, server) holdfast_server_member == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "heartbeat link {{ $labels.link }} of {{ $labels.instance }} to {{ $labels.server }} is down"
          description: "Check the cable, the switch and the firewall of both nodes."
