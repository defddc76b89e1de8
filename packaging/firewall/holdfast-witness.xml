<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-3.0-or-later -->
<service>
  <short>Holdfast witness</short>
  <description>Heartbeats from the nodes of Holdfast clusters to their witness.</description>
  <port protocol="udp" port="7414"/>
</service>
