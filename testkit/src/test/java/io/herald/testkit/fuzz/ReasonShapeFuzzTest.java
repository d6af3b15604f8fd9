package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.deadletter.ReasonShape;
import java.util.List;

/** Every failure reason has a shape, which is its own shape. */
class ReasonShapeFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "order 17 of \"Al \\\"B\\\"\" isn't in 'shop', `eu`",
        "HTTP/1.1 503 from https://a.example/b?c on Mon, 3 Jan",
        "{\"status\":404,\"id\":\"deadbeef\"} order:17 /var/log a@b.c IOException");
  }

  @Override
  protected boolean check(byte[] input) {
    String reason = new String(input, UTF_8);
    String shape = ReasonShape.of(reason);
    assertThat(ReasonShape.of(shape)).isEqualTo(shape);
    return !shape.equals(reason);
  }
}
