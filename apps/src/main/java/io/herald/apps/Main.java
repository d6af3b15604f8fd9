package io.herald.apps;

import java.util.Locale;

/** The {@code herald} program. */
public final class Main {
  /** Starts a real node; tests replace it. */
  static final RunningNode.Starter NODE = Node::start;

  private Main() {}

  public static void main(String[] arguments) {
    prepare();
    if (Boolean.getBoolean(LocalClusterNode.SUPERVISED)) {
      LocalClusterNode.exitWithSupervisor();
    }
    System.exit(HeraldCommand.run(NODE, System.out, System.err, arguments));
  }

  /** Sets properties before the classes that read them are loaded. */
  static void prepare() {
    // Some locales use different digits, which would break programs that parse the output.
    Locale.setDefault(Locale.ROOT);
    // With two CPUs, the common pool would have one thread, and CompletableFuture would then start
    // a new thread for every async step. An HTTP publish took ten times the CPU time.
    int threads = Math.max(2, Runtime.getRuntime().availableProcessors());
    preset("java.util.concurrent.ForkJoinPool.common.parallelism", Integer.toString(threads));
    // Otherwise Netty loads Flight Recorder to register events that are not recorded by default.
    preset("io.netty.jfr.enabled", "false");
    // Lets requests set the Host header when the JDK rejects the host name (see HttpUrl).
    System.setProperty("jdk.httpclient.allowRestrictedHeaders", "host");
    // Anyone can register as an nsqd, which the console then queries. By default, the JDK accepts
    // 384 KiB of response headers and keeps any number of idle connections for twenty minutes.
    preset("jdk.http.maxHeaderSize", "16384");
    preset("jdk.httpclient.connectionPoolSize", "256");
    // The JDK aborts the handshake if the SNI host name contains an underscore, as Docker names do.
    // Disabling the extension skips that check, and a node has only one certificate anyway.
    preset("jdk.tls.server.disableExtensions", "server_name");
  }

  private static void preset(String property, String value) {
    if (System.getProperty(property) == null) {
      System.setProperty(property, value);
    }
  }
}
