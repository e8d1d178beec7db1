<subsystem xmlns="urn:jboss:domain:messaging-activemq:17.0"/>
<subsystem xmlns="urn:jboss:domain:resource-adapters:7.1">
  <resource-adapters>
    <resource-adapter id="activemq">
      <archive>activemq-rar.rar</archive>
      <transaction-support>XATransaction</transaction-support>
      <config-property name="ServerUrl">failover:(tcp://127.0.0.1:${broker.port})?jms.rmIdFromConnectionId=true</config-property>
      <config-property name="UserName">guest</config-property>
      <config-property name="Password">guest</config-property>
      <connection-definitions>
        <connection-definition class-name="org.apache.activemq.ra.ActiveMQManagedConnectionFactory" jndi-name="java:/jms/broker" pool-name="broker">
          <recovery>
            <recover-credential user-name="guest" password="guest"/>
          </recovery>
        </connection-definition>
      </connection-definitions>
      <admin-objects>
        <admin-object class-name="org.apache.activemq.command.ActiveMQQueue" jndi-name="java:/jms/tasks" pool-name="tasks">
          <config-property name="PhysicalName">tasks</config-property>
        </admin-object>
        <admin-object class-name="org.apache.activemq.command.ActiveMQQueue" jndi-name="java:/jms/requests" pool-name="requests">
          <config-property name="PhysicalName">requests</config-property>
        </admin-object>
        <admin-object class-name="org.apache.activemq.command.ActiveMQQueue" jndi-name="java:/jms/results" pool-name="results">
          <config-property name="PhysicalName">results</config-property>
        </admin-object>
        <admin-object class-name="org.apache.activemq.command.ActiveMQTopic" jndi-name="java:/jms/news" pool-name="news">
          <config-property name="PhysicalName">news</config-property>
        </admin-object>
      </admin-objects>
    </resource-adapter>
  </resource-adapters>
</subsystem>
