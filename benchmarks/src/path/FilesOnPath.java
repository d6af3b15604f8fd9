import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jacoco.core.data.ExecutionData;
import org.jacoco.core.tools.ExecDumpClient;

/**
 * Lists the source files on the path of one message ({@code make path}). Starts a node with the
 * JaCoCo agent, and collects the code that runs in every repetition but not on an idle node.
 * Arguments: the agent jar, and an empty data directory.
 */
public final class FilesOnPath {
  private static final int AGENT_PORT = 14149;
  private static final int TCP_PORT = 14150;
  private static final int ROUNDS = 4;

  /** Long enough for a cursor to be flushed and fsynced. */
  private static final long SETTLE_MILLIS = 1500;

  /** Longer than the interval of every periodic task on an idle node. */
  private static final long IDLE_MILLIS = 12_000;

  private record Probe(String type, int index) {}

  public static void main(String[] arguments) throws Exception {
    Process node = start(arguments[0], Path.of(arguments[1]));
    try {
      Map<String, Set<Probe>> paths = followMessages();
      executed(SETTLE_MILLIS); // the connections have closed
      Set<Probe> idle = executed(IDLE_MILLIS);
      paths.forEach((name, probes) -> print(name, probes, idle));
    } finally {
      node.destroyForcibly();
    }
  }

  private static Map<String, Set<Probe>> followMessages() throws Exception {
    Map<String, Set<Probe>> paths = new TreeMap<>();
    try (Socket producer = connect();
        Socket consumer = connect()) {
      send(consumer, "SUB consumed channel\nRDY 1\n");
      receive(consumer);
      for (int round = 0; round < ROUNDS; round++) {
        send(producer, "PUB stored\n\0\0\0\1x");
        receive(producer);
        paths.merge("PUB until its OK", executed(SETTLE_MILLIS), FilesOnPath::common);
        send(producer, "PUB consumed\n\0\0\0\1x");
        receive(producer);
        String id = new String(receive(consumer), 14, 16, US_ASCII);
        paths.merge("PUB with delivery", executed(SETTLE_MILLIS), FilesOnPath::common);
        send(consumer, "FIN " + id + "\n");
        paths.merge("FIN until it is stored", executed(SETTLE_MILLIS), FilesOnPath::common);
        if (round == 0) {
          paths.clear(); // the first round created the topics and loaded classes
        }
      }
    }
    return paths;
  }

  private static Process start(String agent, Path directory) throws IOException {
    var command =
        new ProcessBuilder(
            "./herald",
            "start",
            "--data-path=" + directory,
            "--tcp-address=127.0.0.1:" + TCP_PORT,
            "--http-address=127.0.0.1:0",
            "--lookup-tcp-address=127.0.0.1:0",
            "--lookup-http-address=127.0.0.1:0",
            "--console-address=127.0.0.1:0");
    String options = "-javaagent:%s=output=tcpserver,includes=io.herald.*,port=%d -Xshare:off";
    command.environment().put("HERALD_JAVA_OPTS", options.formatted(agent, AGENT_PORT));
    Path log = Files.createDirectories(directory).resolveSibling("node.log");
    Process node = command.redirectError(log.toFile()).start();
    if (node.inputReader().lines().noneMatch("READY"::equals)) {
      throw new IOException("the node did not start; see " + log);
    }
    return node;
  }

  private static Socket connect() throws IOException {
    var socket = new Socket("127.0.0.1", TCP_PORT);
    send(socket, "  V2");
    return socket;
  }

  private static void send(Socket socket, String bytes) throws IOException {
    socket.getOutputStream().write(bytes.getBytes(US_ASCII));
  }

  /** Returns the next frame without its size field. The run ends before any heartbeat times out. */
  private static byte[] receive(Socket socket) throws IOException {
    var input = new DataInputStream(socket.getInputStream());
    byte[] frame = input.readNBytes(input.readInt());
    return new String(frame, US_ASCII).endsWith("_heartbeat_") ? receive(socket) : frame;
  }

  /**
   * Waits for the given time, then returns the probes that the node has hit since the last call.
   */
  private static Set<Probe> executed(long millis) throws IOException, InterruptedException {
    TimeUnit.MILLISECONDS.sleep(millis);
    var client = new ExecDumpClient();
    client.setReset(true);
    Set<Probe> probes = new HashSet<>();
    for (ExecutionData type :
        client.dump("127.0.0.1", AGENT_PORT).getExecutionDataStore().getContents()) {
      for (int index = 0; index < type.getProbes().length; index++) {
        if (type.getProbes()[index]) {
          probes.add(new Probe(type.getName(), index));
        }
      }
    }
    return probes;
  }

  private static Set<Probe> common(Set<Probe> earlier, Set<Probe> later) {
    earlier.retainAll(later);
    return earlier;
  }

  /**
   * Files that also run on an idle node are counted separately, if the message ran more of their
   * code.
   */
  private static void print(String name, Set<Probe> probes, Set<Probe> idle) {
    probes.removeAll(idle);
    Set<String> own = files(probes);
    Set<String> shared = files(idle);
    shared.retainAll(own);
    own.removeAll(shared);
    System.out.printf(
        "%s: %d files, plus %d that an idle node also uses%n", name, own.size(), shared.size());
    own.forEach(file -> System.out.println("  " + file));
    shared.forEach(file -> System.out.println("  (" + file + ")"));
  }

  private static Set<String> files(Set<Probe> probes) {
    Set<String> files = new TreeSet<>();
    probes.forEach(probe -> files.add(probe.type().replaceAll("^io/herald/|\\$.*", "")));
    return files;
  }
}
