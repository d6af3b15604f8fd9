package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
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

  @ParameterizedTest
  @CsvSource({
    "localhost, http://shop.example, 403",
    "evil.example, http://evil.example, 403",
    "any.name.of.a.load.balancer, '', 200",
    "localhost, https://tools.example, 200"
  })
  void onlyAllowedSitesMayPublish(String host, String origin, int status) {
    assertThat(ask("POST /pub?topic=t", host, origin).code()).isEqualTo(status);
    assertThat(ask("POST /mpub?topic=t", host, origin).code()).isEqualTo(status);
  }

  /** A page can empty this header, but cannot remove it. */
  @ParameterizedTest
  @CsvSource({"Accept-Language: en, 403", "Accept-Language:, 403", "Accept: */*, 200"})
  void aBrowserCannotReadUnderAnotherSitesName(String header, int status) {
    String request = "GET /stats HTTP/1.1\r\nHost: evil.example\r\n" + header + "\r\n\r\n";
    assertThat(HttpProbe.parse(node.probe().raw(request.getBytes(UTF_8), false)).code())
        .isEqualTo(status);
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
