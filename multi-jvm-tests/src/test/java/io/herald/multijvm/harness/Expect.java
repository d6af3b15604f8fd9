package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;

/** Assertions about what a client receives next on its connection. */
public final class Expect {
  private Expect() {}

  /** The response {@code OK}. */
  public static void ok(NsqConnection connection) throws IOException {
    response(connection, "OK");
  }

  /** A response frame with exactly this text. */
  public static void response(NsqConnection connection, String text) throws IOException {
    Frame frame = connection.reply();
    assertThat(frame.type()).as(frame.text()).isEqualTo(Frame.RESPONSE);
    assertThat(frame.text()).isEqualTo(text);
  }

  /** An error frame with this code and a description, after which the connection closes. */
  public static void fatal(NsqConnection connection, String code) throws IOException {
    error(connection, code);
    closed(connection);
  }

  /** An error frame with this code and a description, after which the connection stays open. */
  public static void nonFatal(NsqConnection connection, String code) throws IOException {
    error(connection, code);
    open(connection);
  }

  /** The connection closes without another frame. */
  public static void closed(NsqConnection connection) {
    assertThatThrownBy(
            () -> {
              Frame frame = connection.reply();
              throw new AssertionError("expected the end of the connection, got " + frame);
            })
        .isInstanceOfAny(EOFException.class, SocketException.class);
  }

  /** The connection still responds to commands. */
  public static void open(NsqConnection connection) throws IOException {
    connection.pub("probe-of-open-connections#ephemeral", "x");
  }

  private static void error(NsqConnection connection, String code) throws IOException {
    Frame frame = connection.reply();
    assertThat(frame.type()).as(frame.text()).isEqualTo(Frame.ERROR);
    assertThat(frame.errorCode()).as(frame.text()).isEqualTo(code);
    assertThat(frame.text()).startsWith(code + " ").hasSizeGreaterThan(code.length() + 1);
  }
}
