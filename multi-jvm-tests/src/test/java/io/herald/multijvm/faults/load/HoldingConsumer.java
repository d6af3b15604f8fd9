package io.herald.multijvm.faults.load;

import io.herald.multijvm.ChildProcess;
import io.herald.multijvm.WorkDirectory;
import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.NsqConnection;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/** A consumer in a separate process that never acknowledges messages. Closing it sends SIGKILL. */
public final class HoldingConsumer implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final Pattern HOLDS = Pattern.compile("(?m)^holds");
  private static final int READY = 500;

  private final ChildProcess process;

  private HoldingConsumer(ChildProcess process) {
    this.process = process;
  }

  public static HoldingConsumer start(InetSocketAddress broker, ChannelKey channel)
      throws Exception {
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-Xmx64m", "-cp", System.getProperty("java.class.path")));
    command.add(HoldingConsumer.class.getName());
    command.add(broker.getAddress().getHostAddress());
    command.add(Integer.toString(broker.getPort()));
    command.addAll(List.of(channel.topic(), channel.channel()));
    return new HoldingConsumer(ChildProcess.start(command, WorkDirectory.newLog("consumer")));
  }

  /** Waits until it holds a message. */
  public void awaitMessages() throws Exception {
    process.awaitLine(HOLDS, LIMIT);
  }

  @Override
  public void close() {
    process.kill9();
  }

  /** Runs the consumer. Arguments: host, port, topic and channel. */
  public static void main(String[] args) throws Exception {
    InetSocketAddress broker = new InetSocketAddress(args[0], Integer.parseInt(args[1]));
    try (NsqConnection connection = NsqConnection.open(broker)) {
      connection.sub(args[2], args[3]);
      connection.rdy(READY);
      while (true) {
        System.out.println("holds " + connection.delivery().id());
      }
    }
  }
}
