<configuration>
  <appender name="STDERR" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <pattern>%-5level %logger{0} %msg%n</pattern>
    </encoder>
  </appender>
  <!-- Injected faults log many errors; enable logging only to debug one seed. -->
  <root level="${simulation.log:-OFF}">
    <appender-ref ref="STDERR"/>
  </root>
</configuration>
