# SPDX-License-Identifier: GPL-3.0-or-later
# Alerts for Holdfast clusters, based on the metrics of holdfast-rest on every node. Each cluster is
# a separate job, as in prometheus.yml in this directory. Holdfast decides which problems are
# planned, and for how long (cluster.planned_grace). docs/problems.md lists the codes.
groups:
  - name: holdfast
    rules:
      # Nodes without quorum have outdated information, so they count only if no node has quorum.
      - record: holdfast:problem
        expr: |
          max by (job, code, object_type, object, severity) (
            holdfast_problem_alert == 1
            unless on (job, instance) (holdfast_quorate == 0 and on (job) holdfast_quorate == 1))
      # A reboot restarts a node's grace periods, so the first node that raises an alert decides.
      - record: holdfast:planned
        expr: |
          max by (job, code, object) (holdfast_problem_planned == 1)
          unless on (job, code, object) holdfast:problem
      - alert: HoldfastGroupDown
        # Without quorum, no single node knows that a group is down, so this rule combines them.
        expr: |
          max by (job, group) (holdfast_group_should_run) == 1
          unless max by (job, group) (holdfast_group_online) == 1
          unless max by (job, group) (holdfast_group_service{service=~"stopped|elsewhere"}) == 1
          unless on (job, group) label_replace(
            holdfast:planned{code="group-down"}, "group", "$1", "object", "(.*)")
          unless on (job) holdfast:planned{code="cluster-stopped"}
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
          max by (job, node) (label_replace(
            holdfast:problem{code="node-lost"}, "node", "$1", "object", "(.*)"))
          and on (job) holdfast_quorate == 1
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
          max by (job) (
            holdfast:problem{severity="at-risk"}
            or holdfast:problem{code=~"no-failover|quorum-at-risk"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one more failure can stop groups of {{ $labels.job }}"
          description: "For the cause and the remedy: holdfast status"
      - alert: HoldfastFencingFails
        expr: |
          max by (job, node) (label_replace(
            holdfast:problem{code="fencing-unavailable"}, "node", "$1", "object", "(.*)"))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} cannot be fenced"
          description: "Check: holdfast fence status {{ $labels.node }}"
      - alert: HoldfastStateNotWritten
        expr: |
          max by (job, node) (label_replace(
            holdfast:problem{code="state-not-written"}, "node", "$1", "object", "(.*)"))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.node }} cannot write its state directory; the disk may be full"
          description: "For the reason: holdfast events"
      - alert: HoldfastLinkDown
        expr: |
          max by (job, link) (label_replace(
            holdfast:problem{code="link-fault"}, "link", "$1", "object", "(.*)"))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "heartbeat link {{ $labels.link }} of {{ $labels.job }} is down or loses packets"
          description: "Check the cable, the switch and the firewall. For the nodes: holdfast status"
      - alert: HoldfastProblem
        expr: |
          max by (job, code, object_type, object) (holdfast:problem{
            code!~"group-down|node-lost|no-failover|quorum-at-risk",
            code!~"fencing-unavailable|state-not-written|link-fault"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.object_type }} {{ $labels.object }}: {{ $labels.code }}"
          description: "For the cause and the remedy: holdfast status"
