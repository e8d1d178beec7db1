<!-- Logging of the campaign process. The broker process has its own log. -->
<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [%thread] %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <!-- These clients log every lost connection as an error. -->
  <logger name="org.apache.qpid" level="OFF"/>
  <logger name="org.apache.activemq" level="OFF"/>
  <logger name="com.rabbitmq" level="OFF"/>
  <root level="ERROR">
    <appender-ref ref="console"/>
  </root>
</configuration>
