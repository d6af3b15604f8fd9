package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.http.HttpUrl;
import java.util.List;

/** A URL is rejected, or names the same server without its secrets, which no log shows. */
class HttpUrlFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "http://my_nsqd_1:04151/pub?topic=é#x", "https://al:p%40ss@[::1]:443", "http://a.example");
  }

  @Override
  protected boolean check(byte[] input) {
    String text = new String(input, UTF_8);
    assertThat(HttpUrl.shown(text + "?unlogged")).doesNotEndWith("unlogged");
    String server;
    try {
      server = HttpUrl.of(text).server();
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(server).doesNotContain("@", "/", "?", "#");
    assertThat(HttpUrl.of("http://" + server).server()).isEqualTo(server);
    return true;
  }
}
