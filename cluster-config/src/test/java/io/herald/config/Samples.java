package io.herald.config;

import io.herald.config.SettingsLoader.RecordReader;
import java.lang.reflect.RecordComponent;
import java.util.LinkedHashMap;
import java.util.Map;

/** A non-default value for each setting, and access to the loaded values by name. */
final class Samples {
  private static final String TABLE =
      """
      node-name           another-node
      data-path           /var/lib/herald
      port-offset         100
      log-level           debug
      log-prefix          [test]
      tcp-address         127.0.0.1:5150
      broadcast-address   broker.example
      broadcast-tcp-port  5151
      broadcast-http-port 5152
      node-id             77
      mem-queue-size      123
      msg-timeout         1m5s
      max-msg-timeout     20m
      max-msg-size        2MiB
      max-body-size       6MiB
      max-req-timeout     2h
      max-heartbeat-interval 30s
      max-rdy-count       99
      max-negotiated-rdy-count 9999
      max-output-buffer-size 32KiB
      max-output-buffer-timeout 31s
      min-output-buffer-timeout 26ms
      output-buffer-timeout 251ms
      max-channel-consumers 7
      snappy              false
      deflate             false
      max-deflate-level   4
      e2e-processing-latency-percentile 0.99
      e2e-processing-latency-window-time 5m
      topology-region     europe
      topology-zone       europe-1
      tls-cert            /etc/herald/cert.pem
      tls-key             /etc/herald/key.pem
      tls-root-ca-file    /etc/herald/ca.pem
      tls-client-auth-policy require-verify
      tls-required        tcp-https
      tls-min-version     tls1.3
      auth-http-address   127.0.0.1:5158
      auth-http-request-method post
      http-client-connect-timeout 3s
      http-client-request-timeout 6s
      statsd-address      127.0.0.1:8125
      statsd-prefix       herald.%s
      statsd-interval     30s
      statsd-mem-stats    false
      statsd-udp-packet-size 1400
      statsd-exclude-ephemeral true
      https-address       127.0.0.1:5159
      auth                token
      auth-file           /etc/herald/http-auth.conf
      allowed-host        nsq.example
      metrics-detail   topics
      cluster-tls-path    /etc/herald/cluster
      max-connections     1000
      max-connections-per-address 100
      first-command-timeout 20s
      max-defer-timeout   3h
      max-header-size     5KiB
      max-deferred-per-channel 55
      dedup-window  5m1s
      dedup-keys-max    66
      loops               3
      transport           io_uring
      busy-poll           false
      drain-timeout       7s
      store               embedded
      durability          process
      sync-interval       2s
      segment-bytes       32MiB
      cursor-flush-interval 50ms
      retention-age       1h30m
      retention-bytes     1GiB
      retention-check-interval 1m1s
      min-free-space      3GiB
      local-retention-age 2h
      local-retention-bytes 2GiB
      catch-up-rate 20MiB
      archive             s3://logs/herald
      archive-endpoint    http://minio.example:9000
      archive-virtual-host true
      archive-chunked-encoding false
      archive-sse         kms
      archive-sse-kms-key alias/herald
      archive-upload-rate 30MiB
      http-address        127.0.0.1:5153
      console-address     127.0.0.1:5154
      console-idle-timeout 20m
      console-login-timeout 9h
      base-path           /nsq
      admin-user          ann
      acl-http-header     X-Remote-User
      allow-config-from-cidr 10.0.0.0/8
      notification-http-endpoint https://chat.example/hook
      graphite-url        http://graphite.example
      proxy-graphite      true
      http-max-connections 77
      lookup-tcp-address  127.0.0.1:5155
      lookup-http-address [::1]:5156
      inactive-producer-timeout 6m
      tombstone-lifetime  46s
      lookupd-tcp-address lookupd.example:4160
      lookupd-retry-timeout 2h
      cluster-address     127.0.0.1:5157
      cluster-bind-address 0.0.0.0:4550
      cluster-seed        10.0.0.1:2551
      cluster-name        orders
      cluster-join-timeout 1m
      cluster-failure-after 4s
      replace-after       5m
      cluster-rejoin      true
      default-partitions  3
      rebalance-interval  2s
      cluster-secret      7f3c9a1e5b8d2046e1a7
      cluster-open        true
      cassandra           10.0.0.2:9042
      cassandra-keyspace  orders
      cassandra-datacenter east
      cassandra-username  herald
      cassandra-password  secret
      require-durable-cassandra true
      lease-duration      9s
      """;

  private Samples() {}

  static Map<String, String> textsByKey() {
    Map<String, String> samples = new LinkedHashMap<>();
    TABLE
        .lines()
        .forEach(line -> samples.put(line.replaceAll(" .*", ""), line.replaceAll("^.* ", "")));
    return samples;
  }

  /** The values of all record components as text, by setting. */
  static Map<String, String> values(Settings settings) throws ReflectiveOperationException {
    Map<String, String> values = new LinkedHashMap<>();
    for (RecordComponent area : Settings.class.getRecordComponents()) {
      Object areaSettings = area.getAccessor().invoke(settings);
      for (RecordComponent component : area.getType().getRecordComponents()) {
        String key = RecordReader.kebabCase(component.getName());
        Object value = component.getAccessor().invoke(areaSettings);
        if (area.getType() != UpstreamSettings.class) { // those are nsqadmin-only flags
          values.put(key, write(SettingTable.byName(key).orElseThrow(), value));
        }
      }
    }
    return values;
  }

  @SuppressWarnings("unchecked") // a component has the value parsed by the setting of the same name
  private static <T> String write(Setting<T> setting, Object value) {
    return value instanceof String text
        ? text
        : setting.write((T) value); // secrets are not written
  }
}
