<configuration>
  <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5level %logger{36} %msg%n%ex</pattern></encoder>
  </appender>
  <!-- Tests damage files and fail writes on purpose, and assert on the reports themselves. -->
  <logger name="io.herald.persistence.journal.RepairReport" level="OFF"/>
  <logger name="io.herald.persistence.journal.StoreMonitor" level="OFF"/>
  <logger name="org.apache.ratis" level="OFF"/>
  <root level="WARN"><appender-ref ref="STDOUT"/></root>
</configuration>
