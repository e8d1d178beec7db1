<subsystem xmlns="urn:jboss:domain:resource-adapters:7.1"/>
<subsystem xmlns="urn:jboss:domain:messaging-activemq:17.0">
  <http-connector name="broker" socket-binding="broker" endpoint="http-acceptor"/>
  <pooled-connection-factory name="artemis" entries="java:/jms/broker" connectors="broker" transaction="xa" user="guest" password="guest"/>
</subsystem>
