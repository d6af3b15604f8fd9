<configuration>
  <appender name="STDOUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5level %logger{36} %msg%n%ex</pattern></encoder>
  </appender>
  <logger name="akka" level="WARN"/>
  <!-- As in LogFormat; its wire log has secrets. -->
  <logger name="org.apache.hc" level="WARN"/>
  <root level="INFO"><appender-ref ref="STDOUT"/></root>
</configuration>
