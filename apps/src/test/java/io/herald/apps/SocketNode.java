package io.herald.apps;

import ch.qos.logback.core.status.NopStatusListener;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.SocketApi;
import io.herald.node.RunningNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/**
 * The smallest node: four bound ports. The command line is tested against it, so that its tests
 * need no broker. Its node name selects its behavior.
 */
final class SocketNode {
  private final List<ServerSocket> sockets = new ArrayList<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private SocketNode() {}

  /** Logback creates it while it starts, during which other threads have no working loggers. */
  public static final class LoggingStart extends NopStatusListener {
    public LoggingStart() {
      if (!Thread.currentThread().getName().equals("main")) {
        System.err.println("logging was started by " + Thread.currentThread().getName());
      }
    }
  }

  public static void main(String[] arguments) {
    System.setProperty("logback.statusListenerClass", LoggingStart.class.getName());
    System.exit(
        HeraldCommand.run(
            (loaded, serving) -> new SocketNode().start(loaded.settings(), serving),
            System.out,
            System.err,
            arguments));
  }

  private RunningNode start(Settings settings, RunningNode.Serving serving) throws IOException {
    String behaviour = settings.node().nodeName();
    if (behaviour.equals("slow-start")) {
      System.out.println("starting");
      park();
    }
    if (behaviour.equals("serves-early")) {
      serving.begins(() -> ended.complete(null), Duration.ofMinutes(1));
      System.out.println("serving");
      ended.join();
      System.out.println("drained");
      throw new CancellationException();
    }
    if (behaviour.equals("quotes")) {
      throw new IllegalStateException("cannot read \u001b\n" + "message ".repeat(1000));
    }
    RunningNode node =
        new RunningNode(
            SocketApi.NIO,
            bind(settings.broker().tcpAddress()),
            bind(settings.http().httpAddress()),
            settings.tls().isEnabled()
                ? Optional.of(bind(settings.http().httpsAddress().orElseThrow()))
                : Optional.empty(),
            Optional.of(bind(settings.lookup().lookupTcpAddress().orElseThrow())),
            Optional.of(bind(settings.lookup().lookupHttpAddress().orElseThrow())),
            Optional.empty(),
            Optional.empty(),
            List.of(),
            List.of("cut 17 bytes of a torn record off topic a"),
            () -> stop(behaviour),
            () -> settings.broker().drainTimeout().plusSeconds(1),
            ended);
    if (behaviour.equals("dies")) {
      ended.completeExceptionally(new IOException("disk gone"));
    }
    return node;
  }

  private Endpoint bind(Endpoint address) throws IOException {
    ServerSocket socket = new ServerSocket();
    socket.bind(address.socketAddress());
    sockets.add(socket);
    return address.withPort(socket.getLocalPort());
  }

  private void stop(String behaviour) {
    System.out.println("stopping");
    if (behaviour.equals("slow-stop")) {
      park();
    }
    try {
      for (ServerSocket socket : sockets) {
        socket.close();
      }
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
    System.out.println("stopped");
  }

  private static void park() {
    while (true) {
      LockSupport.park();
    }
  }
}
