<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-3.0-or-later -->
<service>
  <short>Holdfast REST API</short>
  <description>The API server and web UI of a Holdfast cluster.</description>
  <port protocol="tcp" port="29009"/>
</service>
