# SPDX-License-Identifier: GPL-3.0-or-later
# Alerts for Holdfast clusters, based on the metrics of holdfast-rest on every node. Each cluster is
# a separate job, as in prometheus.yml in this directory. No alert fires for a move, stop or restart
# by command, or in maintenance mode, as long as one node still reports its metrics.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastGroupDown
        expr: |
          max by (job, group) (holdfast_group_should_run) == 1
          unless max by (job, group) (holdfast_group_online) == 1
          unless max by (job, group) (holdfast_group_service{service=~"stopped|elsewhere"}) == 1
          unless max by (job, group) (holdfast_group_managed) == 0
          unless on (job) max by (job) (holdfast_maintenance) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} serves no clients"
          description: "For details, run on a cluster node: holdfast status"
      - alert: HoldfastNoMetrics
        expr: |
          max by (job) (last_over_time(holdfast_up[1d])) and on (job) up
          unless on (job) holdfast_up == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "no node of {{ $labels.job }} reports its state, so no other alert can fire"
          description: "Check that the nodes are up, and run: systemctl status holdfast holdfast-rest"
      - alert: HoldfastGroupTwice
        expr: sum by (job, group) (holdfast_group_online_local) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "group {{ $labels.group }} is served by more than one node"
          description: "Run holdfast status on both nodes. Stop holdfastd on the isolated one."
      - alert: HoldfastNodeLost
        expr: |
          max by (job, node) (
            holdfast_node_state{state=~"unreachable|cut-off|stalled|isolated|quarantined"} == 1
            and on (job, instance) holdfast_quorate == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} is not in the cluster, and was not stopped by command"
          description: "For details, run on another node: holdfast status"
      - alert: HoldfastFailover
        # A node that was cut off counts a failover only when it returns.
        expr: |
          max by (job, group) (
            increase(holdfast_group_failovers_total[10m])
            unless on (job, instance) holdfast_quorate offset 10m == 0) > 0
        labels: {severity: info}
        annotations:
          summary: "group {{ $labels.group }} has failed over"
          description: "For the cause and the duration: holdfast explain {{ $labels.group }}"
      - alert: HoldfastAtRisk
        expr: |
          max by (job) (holdfast_at_risk == 1 and on (job, instance) holdfast_quorate == 1)
          unless on (job) max by (job) (holdfast_maintenance) == 1
          unless on (job) max by (job) (holdfast_node_state{state="left"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one more failure can stop groups of {{ $labels.job }}"
          description: "For the cause and the remedy: holdfast status"
      - alert: HoldfastFencingFails
        expr: max by (job, node) (holdfast_fencing_check{check="Error"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "no fencing device of node {{ $labels.node }} responds"
          description: "Check: holdfast fence status {{ $labels.node }}"
      - alert: HoldfastStateNotWritten
        expr: holdfast_store_ok == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its state directory; the disk may be full"
          description: "For the reason: holdfast events"
      - alert: HoldfastLinkDown
        expr: holdfast_link_up == 0 and on (job, instance, node) holdfast_node_member == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "heartbeat link {{ $labels.link }} of {{ $labels.instance }} to {{ $labels.node }} is down"
          description: "Check the cable, the switch and the firewall of both nodes."
