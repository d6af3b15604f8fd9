package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.tools.pipe.Output;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import org.junit.jupiter.api.Tag;

/** A syslog server has one way to refuse a message: it closes the connection at a long one. */
@Tag("long")
class SyslogOutputContractTest extends OutputContract {
  /** Below the default of --max-size, so the output has to find it out. */
  private static final int LOW_LIMIT = 2_048;

  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    int limit = trouble == Trouble.REJECTS_ONE ? LOW_LIMIT : SIZE_LIMIT;
    return new SocketReceiver(trouble) {
      @Override
      public Output output() {
        return NumberedInput.with(new SyslogOutput(), "--tcp=" + listen());
      }

      @Override
      void serve(DataInputStream in, OutputStream out) throws IOException {
        for (int length; (length = Integer.parseInt(readUntil(in, ' '))) <= limit; ) {
          byte[] message = new byte[length];
          in.readFully(message);
          store(new String(message, UTF_8).split(" ", 8)[7]);
        }
      }
    };
  }
}
