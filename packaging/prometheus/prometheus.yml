# SPDX-License-Identifier: GPL-3.0-or-later
# An example for /etc/prometheus/prometheus.yml, with one job per cluster that lists all its nodes.
# The user only needs read permission (the group holdfast-view on the nodes). holdfast.pem is the
# output of `holdfast certificate show`. See holdfast-rest(8).
scrape_configs:
  - job_name: my-cluster
    scheme: https
    scrape_interval: 15s
    basic_auth: {username: prometheus, password_file: /etc/prometheus/holdfast.password}
    tls_config: {ca_file: /etc/prometheus/holdfast.pem}
    static_configs:
      - targets: ["node1:29009", "node2:29009"]
rule_files:
  - /usr/share/holdfast/prometheus/holdfast.rules.yml
