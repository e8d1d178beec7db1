<!-- The log of the broker's child process, which the extension copies to the test's standard error. -->
<configuration>
  <appender name="stderr" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level sluicemq: %msg%n</pattern>
    </encoder>
  </appender>
  <logger name="io.sluicemq" level="${SLUICEMQ_LOG_LEVEL:-INFO}"/>
  <root level="WARN">
    <appender-ref ref="stderr"/>
  </root>
</configuration>
