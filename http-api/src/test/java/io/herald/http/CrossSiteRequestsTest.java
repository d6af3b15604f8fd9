package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What another site's page can do through its visitor's browser. */
class CrossSiteRequestsTest {
  @RegisterExtension static final TestNode node = TestNode.start("--allowed-host=tools.example");

  /** Both NSQ ports apply the same check; curl, nsqadmin and similar clients send no Origin. */
  @ParameterizedTest
  @CsvSource({
    "localhost, '', 200",
    "any.name.of.a.load.balancer, '', 200",
    "localhost, http://evil.example, 403",
    "localhost, null, 403",
    "evil.example, http://evil.example, 403",
    "localhost, https://tools.example:8443, 200"
  })
  void aCrossSiteRequestChangesNothing(String host, String origin, int status) {
    Reply reply = ask("POST /topic/create?topic=t", host, origin);

    assertThat(reply.code()).isEqualTo(status);
    assertThat(reply.text().contains("--allowed-host")).isEqualTo(status == 403);
  }

  /** Proxies in front of nsqd let browsers publish. */
  @Test
  void pagesMayPublishAsWithNsqd() {
    assertThat(ask("POST /pub?topic=t", "localhost", "http://shop.example").code()).isEqualTo(200);
  }

  private static Reply ask(String line, String host, String origin) {
    String head =
        line
            + " HTTP/1.1\r\nContent-Length: 1\r\nHost: "
            + host
            + (origin.isEmpty() ? "" : "\r\nOrigin: " + origin)
            + "\r\n\r\nx";
    return HttpProbe.parse(node.probe().raw(head.getBytes(UTF_8), false));
  }
}
