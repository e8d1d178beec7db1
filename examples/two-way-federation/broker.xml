<!-- Both brokers have this configuration. The script substitutes the other broker's actual port. -->
<core xmlns="urn:activemq:core">
  <connectors>
    <connector name="peer">tcp://127.0.0.1:61617</connector>
  </connectors>
  <addresses>
    <address name="work">
      <anycast><queue name="work"/></anycast>
    </address>
  </addresses>
  <address-settings>
    <address-setting match="work">
      <default-consumer-window-size>0</default-consumer-window-size>
    </address-setting>
  </address-settings>
  <federations>
    <federation name="sites" user="guest" password="guest">
      <upstream name="peer">
        <static-connectors><connector-ref>peer</connector-ref></static-connectors>
        <policy ref="work"/>
      </upstream>
      <queue-policy name="work">
        <include queue-match="work" address-match="#"/>
      </queue-policy>
    </federation>
  </federations>
</core>
