package io.herald.broker.connection;

import static io.herald.broker.auth.TestAuthServer.ANYTHING;
import static io.herald.broker.auth.TestAuthServer.saying;
import static io.herald.broker.connection.SessionFixture.mpub;
import static io.herald.broker.connection.SessionFixture.pub;
import static io.herald.broker.connection.SessionFixture.withBody;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpHandler;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.stats.ClientAuth;
import io.herald.protocol.name.TopicName;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** AUTH and the commands that it protects (NSQ protocol, AUTH). */
@Timeout(120)
class AuthenticationTest extends AuthFixture {
  @Test
  void anUnauthorizedPublishIsRejectedBeforeMemoryIsReserved() {
    server.responds(saying(200, granting(3600, "orders")));
    SessionFixture client = authed();
    client.send(SessionFixture.pub("other", "x".repeat(100_000)).substring(0, 20));
    assertThat(client.memory.bytes()).isZero();
    isRejected(client, "E_UNAUTHORIZED AUTH failed for PUB on \"other\" \"\"");
  }

  @Test
  void withoutAuthServersAuthIsDisabledAndNotRequired() {
    SessionFixture client = new SessionFixture(kit, Optional.empty()).open("orders");
    client.send(withBody("IDENTIFY", "{\"feature_negotiation\":true}"), pub("orders", "a"));
    assertThat(client.frames()).singleElement().asString().contains("\"auth_required\":false");
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
    assertThat(client.stats.auth()).isEqualTo(ClientAuth.NONE);
    client.send(AUTH);
    isRejected(client, "E_AUTH_DISABLED AUTH disabled");
  }

  @Test
  void errorsNameNoPaths() {
    SessionFixture client = authed();
    client.send(pub("orders", "a"));
    client.session.received(
        new ConnectionMessage.OpenFailed(
            new TopicName("orders"),
            BrokerException.Reason.NOT_STORED,
            "cannot write /data/other"));
    assertThat(client.frames()).singleElement().asString().endsWith("cannot write ...");
  }

  @Test
  void identifyReportsThatAuthIsRequired() {
    SessionFixture client = session();
    client.send(withBody("IDENTIFY", "{\"feature_negotiation\":true}"));
    assertThat(client.frames()).singleElement().asString().contains("\"auth_required\":true");
  }

  @Test
  void theAuthServerReceivesClientDetailsAndTheClientReceivesItsIdentity() throws Exception {
    SessionFixture client = session();
    client.send(AUTH);
    assertThat(client.frames()).isEmpty();
    assertThat(client.session.wantsInput()).isFalse();
    client.hear();
    assertThat(client.frames()).containsExactly(AUTHED);
    assertThat(client.session.wantsInput()).isTrue();
    assertThat(server.requests().get(0).query())
        .isEqualTo("common_name=&remote_ip=10.1.2.3&secret=open+sesame&tls=false");
    assertThat(client.stats.auth()).isEqualTo(new ClientAuth(true, "ann", "http://ann"));
    client.send(AUTH);
    isRejected(client, "E_INVALID AUTH already set");
  }

  @Test
  void theSecretLengthIsLimited() {
    String longest = "s".repeat(SECRET_BYTES_MAX);
    SessionFixture client = session();
    client.send(withBody("AUTH", longest));
    client.hear();
    assertThat(client.frames()).containsExactly(AUTHED);
    SessionFixture tooLong = session();
    tooLong.send(withBody("AUTH", longest + "s"));
    isRejected(tooLong, "E_BAD_BODY AUTH body too big 65537 > 65536");
    assertThat(server.requests()).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"PUB", "MPUB", "DPUB", "SUB"})
  void commandsAreRejectedBeforeAuth(String command) {
    SessionFixture client = session().open("orders");
    client.send(command(command, "orders"), pub("orders", "behind"));
    isRejected(client, "E_AUTH_FIRST AUTH required before " + command);
    assertThat(server.requests()).isEmpty();
  }

  private static String command(String word, String topic) {
    return switch (word) {
      case "PUB" -> pub(topic, "a");
      case "MPUB" -> mpub(topic, "a", "b");
      case "DPUB" -> withBody("DPUB " + topic + " 1", "a");
      default -> "SUB " + topic + " ch\n";
    };
  }

  @ParameterizedTest
  @CsvSource({"PUB, ''", "MPUB, ''", "DPUB, ''", "SUB, ch"})
  void anythingNotGrantedIsUnauthorized(String command, String channel) {
    server.responds(saying(200, granting(60, "orders")));
    SessionFixture client = authed().open("orders", "other");
    client.send(command(command, "other"), pub("orders", "behind"));
    isRejected(
        client, "E_UNAUTHORIZED AUTH failed for " + command + " on \"other\" \"" + channel + "\"");
  }

  @Test
  void aChannelIsAllowedByName() {
    server.responds(saying(200, granting(60, "orders")));
    SessionFixture client = authed();
    client.send("SUB orders other\n");
    isRejected(client, "E_UNAUTHORIZED AUTH failed for SUB on \"orders\" \"other\"");
    SessionFixture allowed = authed();
    allowed.send("SUB orders ch\n");
    TopicsProtocol.Subscribe subscribe =
        allowed.topics.expectMessageClass(TopicsProtocol.Subscribe.class, SessionFixture.TIMEOUT);
    assertThat(subscribe.channel().value()).isEqualTo("ch");
  }

  @Test
  void aBrokenAuthServerDeniesAccess() {
    server.responds(saying(500, ANYTHING));
    SessionFixture client = session().open("orders");
    client.send(AUTH, pub("orders", "behind"));
    client.hear();
    isRejected(client, "E_AUTH_FAILED AUTH failed");
    assertThat(client.stats.auth()).isEqualTo(ClientAuth.NONE);
  }

  @Test
  void aResponseWithoutAuthorizationsDeniesAccess() {
    server.responds(saying(200, granting(60)));
    SessionFixture client = session().open("orders");
    client.send(AUTH, pub("orders", "behind"));
    client.hear();
    isRejected(client, "E_UNAUTHORIZED AUTH no authorizations found");
    assertThat(client.stats.auth().authed()).isFalse();
  }

  @Test
  void commandsAfterAuthWaitForTheResponseAndThenRunInOrder() {
    SessionFixture client = session().open("orders", "bills");
    client.send(
        withBody("IDENTIFY", "{}"),
        AUTH,
        pub("orders", "one"),
        pub("bills", "two"),
        mpub("orders", "three", "four"),
        "PUB orders\n");
    assertThat(client.frames()).containsExactly("OK");
    client.partition.expectNoMessage();
    client.hear();
    assertThat(client.frames()).containsExactly(AUTHED);
    Append orders = client.append();
    Append bills = client.append();
    assertThat(bodies(orders)).containsExactly("one", "three", "four");
    assertThat(bodies(bills)).containsExactly("two");
    client.store(bills);
    assertThat(client.frames()).isEmpty();
    client.store(orders);
    assertThat(client.frames()).containsExactly("OK", "OK", "OK");
  }

  @Test
  void inputMayBeSplitAnywhere() {
    SessionFixture client = session().open("orders");
    for (char each : (AUTH + pub("orders", "one") + mpub("orders", "two")).toCharArray()) {
      while (!client.session.wantsInput()) {
        client.hear();
      }
      client.send(String.valueOf(each));
    }
    client.store(client.append());
    client.store(client.append());
    assertThat(client.frames()).containsExactly(AUTHED, "OK", "OK");
  }

  @Test
  void aDenialInAPipelineFollowsTheEarlierOks() {
    server.responds(saying(200, granting(60, "orders", "bills")));
    SessionFixture client = authed().open("orders", "bills", "other");
    client.send(pub("orders", "1"), pub("bills", "2"), pub("other", "3"), pub("orders", "4"));
    Append orders = client.append();
    Append bills = client.append();
    client.partition.expectNoMessage();
    assertThat(bodies(orders)).containsExactly("1");
    assertThat(client.session.wantsInput()).isFalse();
    assertThat(client.session.isClosing()).isFalse();
    client.store(bills);
    assertThat(client.frames()).isEmpty();
    client.store(orders);
    isRejected(client, "OK", "OK", "E_UNAUTHORIZED AUTH failed for PUB on \"other\" \"\"");
  }

  @Test
  void manyTopicsMayBePublishedTo() {
    SessionFixture client = authed();
    for (int n = 0; n < 200; n++) {
      client.open("t" + n);
      client.send(pub("t" + n, "a"), pub("t" + n / 2, "b"));
    }
    client.frames();
    client.partition.receiveSeveralMessages(399);
    assertThat(client.session.wantsInput()).isTrue();
  }

  @Test
  void aClosingConnectionCancelsItsQuery() throws Exception {
    CountDownLatch asked = new CountDownLatch(1);
    CountDownLatch released = new CountDownLatch(1);
    HttpHandler delayed = after(released, saying(200, ANYTHING));
    server.responds(
        exchange -> {
          asked.countDown();
          delayed.handle(exchange);
        });
    SessionFixture client = session();
    client.send(AUTH);
    assertThat(asked.await(30, TimeUnit.SECONDS)).isTrue();
    client.session.ended();
    released.countDown();
    client.hearsNothing();
  }

  @Test
  void aStoppingNodeDoesNotWaitForTheResponse() {
    CountDownLatch released = new CountDownLatch(1);
    server.responds(after(released, saying(200, ANYTHING)));
    SessionFixture client = session();
    client.send(AUTH);
    client.session.received(Drain.INSTANCE);
    assertThat(client.session.isClosing()).isTrue();
    released.countDown();
  }

  @Test
  void theReplyIsJson() throws Exception {
    server.responds(saying(200, granting(60, "a", "b").replace("ann", "\\\"an\\u0000n\\\" <☃>")));
    SessionFixture client = session();
    client.send(AUTH);
    client.hear();
    assertThat(new ObjectMapper().readTree(client.frames().get(0)))
        .isEqualTo(
            new ObjectMapper()
                .createObjectNode()
                .put("identity", "\"an\0n\" <☃>")
                .put("identity_url", "")
                .put("permission_count", 2));
  }
}
