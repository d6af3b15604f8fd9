package io.herald.apps;

import java.util.Locale;

/** The {@code herald} program. */
public final class Main {
  /** Starts a real node; tests replace it. */
  static final RunningNode.Starter NODE = Node::start;

  private Main() {}

  public static void main(String[] arguments) {
    prepare();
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
