package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.protocol.frame.FrameEncoder;
import io.herald.tools.pipe.Output;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** The receiver responds as nsqd does: it rejects a whole command, and closes the connection. */
@Tag("long")
class TopicOutputContractTest extends OutputContract {
  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    return new SocketReceiver(trouble) {
      @Override
      public Output output() {
        return NumberedInput.with(new TopicOutput(), "--nsqd-tcp-address=" + listen());
      }

      @Override
      void serve(DataInputStream in, OutputStream out) throws IOException {
        in.readInt(); // the protocol's version
        while (true) {
          String command = readUntil(in, '\n');
          List<String> bodies = bodies(command, in);
          if (command.equals("IDENTIFY")) {
            out.write(FrameEncoder.response("{}"));
          } else if (bodies.stream().anyMatch(TopicOutputContractTest::isRefused)) {
            out.write(FrameEncoder.error("E_BAD_MESSAGE PUB message too big"));
            in.transferTo(OutputStream.nullOutputStream()); // a reset could discard the error
            return;
          } else {
            bodies.forEach(this::store);
            out.write(FrameEncoder.response("OK"));
          }
        }
      }
    };
  }

  private static boolean isRefused(String body) {
    return body.contains(POISON) || body.length() > SIZE_LIMIT;
  }

  private static List<String> bodies(String command, DataInputStream in) throws IOException {
    int count = 1;
    if (command.startsWith("MPUB")) {
      in.readInt(); // the total size
      count = in.readInt();
    }
    List<String> bodies = new ArrayList<>();
    while (bodies.size() < count) {
      byte[] body = new byte[in.readInt()];
      in.readFully(body);
      bodies.add(new String(body, UTF_8));
    }
    return bodies;
  }
}
