<!-- A fragment for artemis.xml: either of two linked brokers. System properties supply the names and ports. -->
<name>${node}</name>
<connectors>
  <connector name="peer">tcp://127.0.0.1:${peer.port}</connector>
  <connector name="pull">tcp://127.0.0.1:${peer.port}?consumerWindowSize=0;ackBatchSize=100</connector>
</connectors>
<addresses>
  <address name="from-a"><anycast><queue name="from-a"/></anycast></address>
  <address name="from-b"><anycast><queue name="from-b"/></anycast></address>
  <address name="local"><anycast><queue name="local"/></anycast></address>
  <address name="amqp-default"><anycast><queue name="amqp-default"/></anycast></address>
  <address name="amqp-pull"><anycast><queue name="amqp-pull"/></anycast></address>
  <address name="core-pull"><anycast><queue name="core-pull"/></anycast></address>
</addresses>
<bridges>
  <bridge name="bridge">
    <queue-name>from-${node}</queue-name>
    <retry-interval>500</retry-interval>
    <static-connectors><connector-ref>peer</connector-ref></static-connectors>
  </bridge>
</bridges>
<broker-connections>
  <amqp-connection uri="tcp://127.0.0.1:${peer.port}" name="amqp-${node}" retry-interval="500">
    <federation>
      <local-queue-policy name="default">
        <include address-match="#" queue-match="amqp-default"/>
      </local-queue-policy>
      <local-queue-policy name="amqp-pull">
        <include address-match="#" queue-match="amqp-pull"/>
        <property key="amqpCredits" value="0"/>
      </local-queue-policy>
    </federation>
  </amqp-connection>
</broker-connections>
<federations>
  <federation name="core">
    <upstream name="upstream">
      <static-connectors><connector-ref>pull</connector-ref></static-connectors>
      <policy ref="core-pull"/>
    </upstream>
    <queue-policy name="core-pull" priority-adjustment="-1" include-federated="false">
      <include address-match="#" queue-match="core-pull"/>
    </queue-policy>
  </federation>
</federations>
