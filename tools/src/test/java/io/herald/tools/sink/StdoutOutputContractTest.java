package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.tools.pipe.Output;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A reader of standard output can only be slow or gone; it cannot refuse a single message. */
class StdoutOutputContractTest extends OutputContract {
  private static final class Reader extends ByteArrayOutputStream implements Receiver {
    private final CompletableFuture<Void> reading = new CompletableFuture<>();
    private volatile boolean hasRefused;

    @Override
    public void write(byte[] bytes, int offset, int length) {
      hasRefused = true;
      reading.join();
      super.write(bytes, offset, length);
    }

    @Override
    public Output output() {
      return new StdoutOutput(this, false);
    }

    @Override
    public Collection<String> stored() {
      return toString(UTF_8).lines().toList();
    }

    @Override
    public boolean hasRefused() {
      return hasRefused;
    }

    @Override
    public void recover() {
      reading.complete(null);
    }
  }

  @Override
  protected Receiver receiver(Trouble trouble) {
    Reader reader = new Reader();
    if (trouble != Trouble.THROTTLES) {
      reader.recover();
    }
    return reader;
  }

  /** It cannot be opened again, so the pipe ends, with an error unless the reader has left. */
  @Test
  @Override
  void aReceiverThatAcceptsAndClosesLosesNothing() {
    assertThat(endAfter("Broken pipe")).isInstanceOf(Output.GoneException.class).hasNoCause();
    assertThat(endAfter("No space left on device"))
        .isInstanceOf(Output.GoneException.class)
        .hasRootCauseMessage("No space left on device");
  }

  private static Throwable endAfter(String error) {
    OutputStream broken =
        new OutputStream() {
          @Override
          public void write(int value) throws IOException {
            throw new IOException(error);
          }
        };
    Output output = new StdoutOutput(broken, false);
    return catchThrowable(() -> new NumberedInput(1, i -> "line").moveTo(output)).getCause();
  }
}
