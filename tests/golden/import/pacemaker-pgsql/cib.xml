<cib validate-with="pacemaker-3.9">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="db1">
        <instance_attributes id="db1-a"><nvpair id="db1-s" name="pgsql-data-status" value="STREAMING|SYNC"/></instance_attributes>
      </node>
      <node id="2" uname="db2"/>
      <node id="3" uname="db3"/>
    </nodes>
    <resources>
      <clone id="pgsql-clone">
        <meta_attributes id="clone-m">
          <nvpair id="clone-p" name="promotable" value="true"/>
          <nvpair id="clone-n" name="notify" value="true"/>
          <nvpair id="clone-x" name="promoted-max" value="1"/>
        </meta_attributes>
        <primitive id="pgsql" class="ocf" provider="heartbeat" type="pgsql">
          <instance_attributes id="pgsql-a">
            <nvpair id="pgsql-r" name="rep_mode" value="sync"/>
            <nvpair id="pgsql-l" name="node_list" value="db1 db2"/>
            <nvpair id="pgsql-i" name="master_ip" value="10.1.0.100"/>
          </instance_attributes>
          <operations>
            <op id="op-start" name="start" interval="0" timeout="60s"/>
            <op id="op-stop" name="stop" interval="0" timeout="60s"/>
            <op id="op-promote" name="promote" interval="0" timeout="120s"/>
            <op id="op-demote" name="demote" interval="0" timeout="60s"/>
            <op id="op-notify" name="notify" interval="0" timeout="60s"/>
            <op id="op-monitor" name="monitor" interval="4s" timeout="60s"/>
            <op id="op-monitor-p" name="monitor" interval="3s" timeout="60s" role="Promoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="db-ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="ip-a">
          <nvpair id="ip-i" name="ip" value="10.1.0.100"/>
          <nvpair id="ip-m" name="cidr_netmask" value="24"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="not-db3" rsc="pgsql-clone" node="db3" score="-INFINITY"/>
      <rsc_colocation id="with" rsc="db-ip" with-rsc="pgsql-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="up" first="pgsql-clone" first-action="promote" then="db-ip" then-action="start" symmetrical="false"/>
      <rsc_order id="down" first="pgsql-clone" first-action="demote" then="db-ip" then-action="stop" symmetrical="false" kind="Optional"/>
    </constraints>
  </configuration>
  <status>
    <node_state uname="db1" crmd="online">
      <lrm id="1"><lrm_resources><lrm_resource id="pgsql"><lrm_rsc_op id="a" operation="start" rc-code="0" call-id="3"/></lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state uname="db2" crmd="online">
      <lrm id="2"><lrm_resources>
        <lrm_resource id="pgsql"><lrm_rsc_op id="b" operation="promote" rc-code="0" call-id="5"/></lrm_resource>
        <lrm_resource id="db-ip"><lrm_rsc_op id="c" operation="start" rc-code="0" call-id="6"/></lrm_resource>
      </lrm_resources></lrm>
    </node_state>
    <node_state uname="db3" crmd="online"/>
  </status>
</cib>
