package io.herald.multijvm.harness;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A running broker in a separate process. */
public final class BrokerProcess implements AutoCloseable {
  private final ChildProcess broker;
  private final List<ChildProcess> companions;
  private final Addresses addresses;
  private final Path dataPath;
  private final boolean ownsData;

  /** Where the broker listens. */
  record Addresses(
      InetSocketAddress tcp,
      InetSocketAddress http,
      InetSocketAddress lookupTcp,
      InetSocketAddress lookupHttp,
      InetSocketAddress console) {}

  BrokerProcess(
      ChildProcess broker,
      List<ChildProcess> companions,
      Addresses addresses,
      Path dataPath,
      boolean ownsData) {
    this.broker = broker;
    this.companions = companions;
    this.addresses = addresses;
    this.dataPath = dataPath;
    this.ownsData = ownsData;
  }

  /** Starts the broker under test: Herald, or the nsqd specified by {@code -Dherald.nsqd}. */
  public static BrokerProcess start(LaunchOptions options) throws Exception {
    Path dataPath = options.dataPath() == null ? WorkDirectory.create() : options.dataPath();
    return isNsqd()
        ? NsqdLauncher.launch(options, dataPath)
        : HeraldLauncher.launch(options, dataPath);
  }

  /** Starts Herald without waiting until it is ready; the options must name a data directory. */
  public static ChildProcess spawn(LaunchOptions options) throws Exception {
    return HeraldLauncher.spawn(options, options.dataPath());
  }

  /** True when a real nsqd is under test. */
  public static boolean isNsqd() {
    return NsqdLauncher.binary().isPresent();
  }

  public InetSocketAddress tcp() {
    return addresses.tcp();
  }

  public InetSocketAddress http() {
    return addresses.http();
  }

  public InetSocketAddress lookupTcp() {
    return addresses.lookupTcp();
  }

  public InetSocketAddress lookupHttp() {
    return addresses.lookupHttp();
  }

  /** The web console; null for an nsqd. */
  public InetSocketAddress console() {
    return addresses.console();
  }

  public long pid() {
    return broker.pid();
  }

  public Path dataPath() {
    return dataPath;
  }

  /** SIGKILL. The data directory stays. */
  public void kill9() {
    broker.kill9();
    companions.forEach(ChildProcess::kill9);
  }

  /** Sends SIGTERM without waiting for the process to exit. */
  public void signalTerminate() {
    broker.signalTerminate();
  }

  /** Sends SIGSTOP, which suspends the process until {@link #resume}. */
  public void pause() throws Exception {
    broker.pause();
  }

  /** SIGCONT. */
  public void resume() throws Exception {
    broker.resume();
  }

  public boolean isAlive() {
    return broker.isAlive();
  }

  /** Waits for the process to exit and returns its exit code. */
  public int awaitEnd(Duration limit) {
    return broker.awaitEnd(limit);
  }

  /** The exceptions, stack traces and out-of-memory errors that the broker logged. */
  public List<String> loggedFailures() {
    // The error that a client receives during a fault may quote an exception.
    return broker.linesWith("Exception", "\tat ", "OutOfMemoryError", "panic: ").stream()
        .filter(line -> !line.matches(".* reason=(unavailable|outcome_unknown).*"))
        .toList();
  }

  /** The first output lines that contain any of these strings. */
  public List<String> logged(String... texts) {
    return broker.linesWith(texts);
  }

  /** The first line of each stack trace in the output. */
  public List<String> traced() {
    return broker.traced();
  }

  /** All of the output. */
  public String log() {
    return broker.output();
  }

  /** The last lines of the output with the file's name, for failure messages. */
  public String logTail() {
    return broker.logTail();
  }

  /** Kills it, and deletes its data directory unless the options named one. */
  @Override
  public void close() throws IOException {
    kill9();
    if (ownsData) {
      WorkDirectory.delete(dataPath);
    }
  }
}
