package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.http.response.HttpError;
import io.herald.testkit.fuzz.FuzzTarget;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * The ce- headers of a request are rejected, or give attributes that stay the same when they are
 * percent-encoded and sent again. An input is the content type and the headers, one per line.
 */
class EventBindingFuzzTest extends FuzzTarget {
  private static final byte[] BODY = {'1'};
  private static final HexFormat PERCENT = HexFormat.of().withPrefix("%");

  @Override
  protected List<byte[]> samples() {
    String required = "\nce-specversion:1.0\nCE-Id:\"a\\\"+b\"\nce-source:/a%20b\nce-type:t";
    return utf8(
        "text/plain; charset=utf-8" + required + "\nce-subject:%E2%82%AC 5\nce-rate:100%",
        required + "\nce-time:2026-11-26T13:00:00.5%2B01:00\nce-dataschema:urn:a\nce-n:é\nHost:x");
  }

  @Override
  protected boolean check(byte[] input) {
    String[] lines = new String(input, UTF_8).split("\n", -1);
    HttpRequest request = withType(lines[0]);
    for (int i = 1; i < lines.length; i++) {
      String[] header = lines[i].split(":", 2);
      request = request.addHeader(RawHeader.create(header[0], header[header.length - 1]));
    }
    Map<String, ?> attributes;
    try {
      attributes = EventBinding.read(request, BODY).orElseThrow().attributes();
    } catch (HttpError invalid) {
      return false;
    }
    HttpRequest again = withType("");
    for (Map.Entry<String, ?> each : attributes.entrySet()) {
      String encoded = PERCENT.formatHex(each.getValue().toString().getBytes(UTF_8));
      again = again.addHeader(RawHeader.create("ce-" + each.getKey(), encoded));
    }
    assertThat(EventBinding.read(again, BODY).orElseThrow().attributes()).isEqualTo(attributes);
    return true;
  }

  /** The server repeats the Content-Type of an event in this header. */
  private static HttpRequest withType(String contentType) {
    return HttpRequest.POST("/pub")
        .addHeader(RawHeader.create("x-herald-event-content-type", contentType));
  }
}
