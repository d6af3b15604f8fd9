package io.herald.multijvm.harness;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.CqlSessionBuilder;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import io.herald.apps.cassandra.CassandraJava;
import io.herald.apps.cassandra.CassandraJvm;
import io.herald.apps.cassandra.CassandraOptions;
import io.herald.apps.cassandra.Confinement;
import io.herald.persistence.cassandra.CqlProbe;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A real single-node Cassandra in a separate process, serving CQL on free ports. It can be killed,
 * paused, and restarted with the same data and ports.
 */
public final class CassandraProcess implements AutoCloseable {
  /** Startup takes 5 to 8 s, or 30 s on a busy machine. */
  private static final Duration START_LIMIT = Duration.ofMinutes(2);

  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(10);
  private static final Duration RECONNECT = Duration.ofSeconds(1);
  private static final int HEAP_MEBIBYTES = 384;
  private static final int STARTS = 3;

  /** Unsynced files survive a process kill; only a machine crash would lose them. */
  private static final String WITHOUT_FSYNC = "-Dcassandra.skip_sync=true";

  /** By default, each new table is flushed immediately, which only matters after a restart. */
  private static final List<String> ONE_LIFE =
      List.of("-Dcassandra.test.flush_local_schema_changes=false");

  /**
   * Overrides for cassandra.yaml that also create the default user (cassandra, cassandra) without
   * the usual delay.
   */
  private static final List<String> WITH_USERS =
      List.of(
          "-Dcassandra.config.allow_system_properties=true",
          "-Dcassandra.settings.authenticator=PasswordAuthenticator",
          "-Dcassandra.superuser_setup_delay_ms=0");

  private final CassandraOptions options;
  private ChildProcess server;

  private CassandraProcess(CassandraOptions options) throws Exception {
    this.options = options;
    launch();
  }

  /** Starts an instance that acknowledges before the fsync and requires a password. */
  public static CassandraProcess startPeriodicWithUsers() throws Exception {
    List<String> more = new ArrayList<>(WITH_USERS);
    more.addAll(ONE_LIFE);
    return start(CassandraOptions.CommitLogSync.PERIODIC, more);
  }

  /** Starts an instance that creates tables faster but loses them on restart. */
  static CassandraProcess startForOneLife() throws Exception {
    return start(CassandraOptions.CommitLogSync.BATCH, ONE_LIFE);
  }

  private static CassandraProcess start(
      CassandraOptions.CommitLogSync commitLogSync, List<String> more) throws Exception {
    List<String> javaOptions = new ArrayList<>(JavaCommand.SHORT_LIVED);
    javaOptions.add(WITHOUT_FSYNC);
    javaOptions.addAll(more);
    for (int left = STARTS - 1; ; left--) {
      CassandraOptions options =
          new CassandraOptions(
              WorkDirectory.create(),
              FreePort.onLoopback().getPort(),
              FreePort.onLoopback().getPort(),
              commitLogSync,
              HEAP_MEBIBYTES,
              javaOptions);
      try {
        return new CassandraProcess(options);
      } catch (AssertionError ended) {
        if (left == 0 || !ended.getMessage().contains("in use")) {
          throw ended; // a port was taken before it could be bound: retry
        }
      }
    }
  }

  /** Starts an instance that acknowledges after the fsync. */
  public static CassandraProcess start() throws Exception {
    return start(CassandraOptions.CommitLogSync.BATCH, List.of());
  }

  /** The value for {@code --cassandra}. */
  public String address() {
    return CassandraOptions.HOST + ":" + options.port();
  }

  /** The CQL port. */
  public int port() {
    return options.port();
  }

  /**
   * A driver session for operations that Herald never performs. It reconnects quickly after a
   * restart.
   */
  public CqlSession session() {
    return builder().build();
  }

  /** A session authenticated as the given user. */
  public CqlSession session(String user, String password) {
    return builder().withAuthCredentials(user, password).build();
  }

  private CqlSessionBuilder builder() {
    Duration limit = Await.scaled(ANSWER_LIMIT);
    return CqlSession.builder()
        .addContactPoint(new InetSocketAddress(InetAddress.getLoopbackAddress(), port()))
        .withLocalDatacenter("datacenter1")
        .withConfigLoader(
            DriverConfigLoader.programmaticBuilder()
                .withDuration(DefaultDriverOption.REQUEST_TIMEOUT, limit)
                .withDuration(DefaultDriverOption.CONNECTION_CONNECT_TIMEOUT, limit)
                .withDuration(DefaultDriverOption.CONNECTION_INIT_QUERY_TIMEOUT, limit)
                .withDuration(DefaultDriverOption.CONTROL_CONNECTION_TIMEOUT, limit)
                .withDuration(DefaultDriverOption.RECONNECTION_BASE_DELAY, RECONNECT)
                .withDuration(DefaultDriverOption.RECONNECTION_MAX_DELAY, RECONNECT)
                .withInt(DefaultDriverOption.NETTY_IO_SHUTDOWN_QUIET_PERIOD, 0)
                .withInt(DefaultDriverOption.NETTY_ADMIN_SHUTDOWN_QUIET_PERIOD, 0)
                .build());
  }

  public long pid() {
    return server.pid();
  }

  /** Sends SIGKILL and waits for the process to exit. The data is preserved. */
  public void kill9() {
    server.kill9();
  }

  /** Sends SIGSTOP: connections stay open, but requests hang. */
  public void pause() throws Exception {
    server.pause();
  }

  /** SIGCONT. */
  public void resume() throws Exception {
    server.resume();
  }

  /** Restarts with the same data and ports after {@link #kill9}, and waits until it responds. */
  public void restart() throws Exception {
    launch();
  }

  /** The last lines of its log, for failure messages. */
  public String logTail() {
    return server.logTail() + "\nand " + options.log();
  }

  @Override
  public void close() throws IOException {
    server.kill9();
    WorkDirectory.delete(options.dataPath());
  }

  private void launch() throws Exception {
    List<String> command = new ArrayList<>(Confinement.prefix(false));
    command.addAll(CassandraJvm.command(options, CassandraJava.find(System.getenv())));
    server = ChildProcess.start(command, WorkDirectory.newLog("cassandra"));
    Await.until(
        () -> "Cassandra does not answer at " + address() + ":\n" + logTail(),
        START_LIMIT,
        () -> {
          if (!server.isAlive()) {
            throw new AssertionError("Cassandra ended: " + logTail());
          }
          return CqlProbe.responds(CassandraOptions.HOST, options.port());
        });
  }
}
