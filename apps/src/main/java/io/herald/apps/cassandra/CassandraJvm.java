package io.herald.apps.cassandra;

import io.herald.common.file.FileStatus;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The command line of a Cassandra server, which runs on its own Java and class path. */
public final class CassandraJvm {
  /** The system property that tests set to the directory of the Cassandra jars. */
  private static final String LIBRARY_PROPERTY = "herald.cassandra.lib";

  private static final String MAIN = "org.apache.cassandra.service.CassandraDaemon";

  private static final List<String> EXPORTED =
      List.of(
          "java.base/jdk.internal.misc",
          "java.base/java.lang.ref",
          "java.management.rmi/com.sun.jmx.remote.internal.rmi",
          "java.rmi/sun.rmi.registry",
          "java.rmi/sun.rmi.server",
          "java.sql/java.sql",
          "jdk.unsupported/sun.misc",
          "jdk.compiler/com.sun.tools.javac.file",
          "jdk.attach/sun.tools.attach");

  private static final List<String> OPENED =
      List.of(
          "java.base/java.lang.module",
          "java.base/jdk.internal.loader",
          "java.base/jdk.internal.ref",
          "java.base/jdk.internal.reflect",
          "java.base/jdk.internal.math",
          "java.base/jdk.internal.module",
          "java.base/jdk.internal.util.jar",
          "java.base/sun.nio.ch",
          "java.base/java.io",
          "java.base/java.lang.reflect",
          "java.base/java.lang",
          "java.base/java.util",
          "jdk.management/com.sun.management.internal",
          "jdk.compiler/com.sun.tools.javac");

  private CassandraJvm() {}

  /** Writes the configuration files and returns the command. */
  public static List<String> command(CassandraOptions options, Path java) throws IOException {
    Path library = library();
    ConfigFiles files = ConfigFiles.write(options);
    List<String> command = new ArrayList<>();
    command.add(java.toString());
    command.add("-Xms" + options.heapMebibytes() + "m");
    command.add("-Xmx" + options.heapMebibytes() + "m");
    command.addAll(
        List.of(
            "-XX:+UseSerialGC",
            "-XX:+ExitOnOutOfMemoryError",
            "-Djdk.attach.allowAttachSelf=true",
            "-Dio.netty.tryReflectionSetAccessible=true",
            "-Dcassandra.config=" + files.yaml().toUri(),
            "-Dlogback.configurationFile=" + files.logback().toUri(),
            "-Dcassandra.storagedir=" + options.dataPath(),
            "-Dcassandra-foreground=yes",
            // Start faster: do not wait for other servers, and do not measure the row
            // overhead, which takes a second.
            "-Dcassandra.skip_wait_for_gossip_to_settle=0",
            "-Dcassandra.ring_delay_ms=1000",
            "-Dcassandra.shutdown_announce_in_ms=0",
            "-Dcassandra.memtable.row_overhead_size=180"));
    EXPORTED.forEach(name -> command.addAll(List.of("--add-exports", name + "=ALL-UNNAMED")));
    OPENED.forEach(name -> command.addAll(List.of("--add-opens", name + "=ALL-UNNAMED")));
    command.addAll(options.javaOptions());
    command.addAll(List.of("-cp", library + File.separator + "*", MAIN));
    return command;
  }

  private static Path library() throws IOException {
    Path ownJar = Path.of(System.getProperty("java.class.path")); // in apps/target/herald/lib
    String inCheckout = ownJar.resolveSibling("../../../cassandra-server/target/lib").toString();
    Path library =
        Path.of(System.getProperty(LIBRARY_PROPERTY, inCheckout)).toAbsolutePath().normalize();
    if (!FileStatus.isDirectory(library)) {
      throw new IOException(
          "the Cassandra jars are missing; run ./herald cassandra in a checkout of Herald's"
              + " sources, which downloads them");
    }
    try (Stream<Path> jars = Files.list(library)) {
      if (jars.noneMatch(jar -> jar.getFileName().toString().startsWith("cassandra-all-"))) {
        throw new IOException(
            "no cassandra-all jar in " + library + "; delete this directory and try again");
      }
    }
    return library;
  }

  /** The server's configuration files in its data directory, written at each start. */
  record ConfigFiles(Path yaml, Path logback) {
    private static final String YAML =
        """
        # Written by herald cassandra at each start.
        cluster_name: herald
        partitioner: org.apache.cassandra.dht.Murmur3Partitioner
        endpoint_snitch: SimpleSnitch
        num_tokens: 1
        listen_address: 127.0.0.1
        storage_port: %2$d
        rpc_address: 127.0.0.1
        native_transport_port: %1$d
        seed_provider:
          - class_name: org.apache.cassandra.locator.SimpleSeedProvider
            parameters:
              - seeds: "127.0.0.1:%2$d"
        data_file_directories: ["%3$s/data"]
        commitlog_directory: "%3$s/commitlog"
        hints_directory: "%3$s/hints"
        saved_caches_directory: "%3$s/saved_caches"
        cdc_raw_directory: "%3$s/cdc_raw"
        # The largest mutation is half a segment, and a Herald event may be a few MiB.
        commitlog_segment_size: 16MiB
        commitlog_disk_access_mode: legacy
        %4$s
        key_cache_size: 0MiB
        row_cache_size: 0MiB
        counter_cache_size: 0MiB
        memtable_heap_space: 64MiB
        memtable_offheap_space: 64MiB
        # Never acknowledge writes after a disk failure; there is no other server to fail over to.
        disk_failure_policy: die
        commit_failure_policy: die
        # A busy laptop needs longer than the defaults.
        read_request_timeout: 10s
        write_request_timeout: 10s
        cas_contention_timeout: 5s
        """;

    private static final String LOGBACK =
        """
        <configuration>
          <appender name="FILE" class="ch.qos.logback.core.rolling.RollingFileAppender">
            <file>%1$s</file>
            <rollingPolicy class="ch.qos.logback.core.rolling.FixedWindowRollingPolicy">
              <fileNamePattern>%1$s.%%i</fileNamePattern>
              <minIndex>1</minIndex>
              <maxIndex>3</maxIndex>
            </rollingPolicy>
            <triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">
              <maxFileSize>20MB</maxFileSize>
            </triggeringPolicy>
            <encoder>
              <pattern>%%d{yyyy/MM/dd HH:mm:ss.SSS} %%level: %%logger{0}: %%msg%%n</pattern>
            </encoder>
          </appender>
          <root level="INFO">
            <appender-ref ref="FILE"/>
          </root>
        </configuration>
        """;

    /**
     * Fails if the configuration files were not written by Herald. Herald writes the YAML file
     * first, with an identifying first line; a crash may leave that file empty.
     */
    private static void checkOwn(Path yaml, Path logback) throws IOException {
      boolean isOwn =
          FileStatus.exists(yaml)
              ? YAML.startsWith(
                  Files.readString(yaml, StandardCharsets.ISO_8859_1)
                      .lines()
                      .findFirst()
                      .map(line -> line + "\n")
                      .orElse(""))
              : !FileStatus.exists(logback, LinkOption.NOFOLLOW_LINKS);
      if (!isOwn) {
        throw new IOException(
            "%s has a %s or %s that herald cassandra did not write; choose another --data-path"
                .formatted(yaml.getParent(), yaml.getFileName(), logback.getFileName()));
      }
    }

    static ConfigFiles write(CassandraOptions options) throws IOException {
      Path directory = options.dataPath();
      Path yaml = directory.resolve("cassandra.yaml");
      Path logback = directory.resolve("logback.xml");
      checkOwn(yaml, logback);
      Files.createDirectories(options.log().getParent());
      Files.writeString(
          yaml,
          YAML.formatted(
              options.port(),
              options.storagePort(),
              directory.toString().replace("\\", "\\\\").replace("\"", "\\\""),
              options.commitLogSync().yaml()));
      Files.writeString(logback, LOGBACK.formatted(options.log()));
      return new ConfigFiles(yaml, logback);
    }
  }
}
