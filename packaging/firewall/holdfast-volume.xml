<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-3.0-or-later -->
<service>
  <short>Holdfast volumes</short>
  <description>Volume replication between the nodes of a Holdfast cluster.</description>
  <port protocol="tcp" port="7500-7755"/>
</service>
