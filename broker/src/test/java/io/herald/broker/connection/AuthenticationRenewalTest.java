package io.herald.broker.connection;

import static io.herald.broker.auth.TestAuthServer.saying;
import static io.herald.broker.connection.SessionFixture.mpub;
import static io.herald.broker.connection.SessionFixture.pub;
import static io.herald.broker.connection.SessionFixture.withBody;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicsProtocol;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** When a grant expires, the client's commands wait until it is renewed. */
@Timeout(120)
@Tag("long")
class AuthenticationRenewalTest extends AuthFixture {
  /** Publishes until the grant has expired and the next PUB is waiting for a new one. */
  private static int publishUntilItWaits(SessionFixture client) {
    for (int published = 0; ; published++) {
      client.send(pub("orders", "n" + published));
      if (!client.session.wantsInput()) {
        return published;
      }
      client.store(client.append());
      assertThat(client.frames()).containsExactly("OK");
    }
  }

  @Test
  void anExpiredGrantIsRenewedInTheMiddleOfAPipeline() {
    server.responds(saying(200, granting(1, "orders")));
    SessionFixture client = authed().open("orders");
    for (int round = 2; round <= 3; round++) {
      CountDownLatch released = new CountDownLatch(1);
      server.responds(after(released, saying(200, granting(1, "orders"))));
      int waiting = publishUntilItWaits(client);
      assertThat(waiting).isPositive();
      client.hearsNothing();
      client.partition.expectNoMessage();
      released.countDown();
      client.hear();
      assertThat(server.requests()).hasSize(round);
      Append append = client.append();
      assertThat(bodies(append)).containsExactly("n" + waiting);
      client.store(append);
      assertThat(client.frames()).containsExactly("OK");
    }
    assertThat(client.session.wantsInput()).isTrue();
  }

  @Test
  void aPartlyDelayedChunkIsExecutedOnceAndInOrder() {
    server.responds(saying(200, granting(1, "orders", "bills")));
    SessionFixture client = authed().open("orders", "bills");
    CountDownLatch released = new CountDownLatch(1);
    server.responds(after(released, saying(200, granting(60, "orders", "bills"))));
    publishUntilItWaits(client);
    client.send(mpub("bills", "two", "three"), withBody("DPUB orders 1", "four"), "NOP\n");
    client.hearsNothing();
    released.countDown();
    client.hear();
    Append waiting = client.append();
    Append bills = client.append();
    Append orders = client.append();
    assertThat(bodies(bills)).containsExactly("two", "three");
    assertThat(bodies(orders)).containsExactly("four");
    client.store(orders);
    client.store(bills);
    assertThat(client.frames()).isEmpty();
    client.store(waiting);
    assertThat(client.frames()).containsExactly("OK", "OK", "OK");
  }

  @Test
  void aDelayedSubResumes() {
    server.responds(saying(200, granting(1, "orders")));
    SessionFixture consumer = authed();
    SessionFixture producer = authed().open("orders");
    publishUntilItWaits(producer);
    consumer.send("SUB orders ch\n"); // its grant is older, so it has also expired
    assertThat(consumer.session.wantsInput()).isFalse();
    consumer.topics.expectNoMessage();
    consumer.hear();
    consumer.topics.expectMessageClass(TopicsProtocol.Subscribe.class, SessionFixture.TIMEOUT);
    assertThat(server.requests()).hasSize(4);
  }

  @Test
  void whenRenewalFailsEarlierOksAreSentFirst() {
    server.responds(saying(200, granting(1, "orders")));
    SessionFixture client = authed().open("orders");
    server.responds(saying(503, ""));
    Append last = null;
    for (int n = 0; client.session.wantsInput(); n++) {
      client.send(pub("orders", "n" + n));
      if (client.session.wantsInput()) {
        if (last != null) {
          client.store(last);
          assertThat(client.frames()).containsExactly("OK");
        }
        last = client.append();
      }
    }
    client.hear();
    assertThat(client.frames()).isEmpty();
    client.store(last);
    isRejected(client, "OK", "E_AUTH_FAILED AUTH failed");
  }

  @Test
  void aPermissionRevokedOnRenewalIsUnauthorized() {
    for (String answer : List.of(granting(60, "bills"), granting(60))) {
      server.responds(saying(200, granting(1, "orders")));
      SessionFixture client = authed().open("orders");
      server.responds(saying(200, answer));
      publishUntilItWaits(client);
      client.hear();
      isRejected(client, "E_UNAUTHORIZED AUTH failed for PUB on \"orders\" \"\"");
    }
  }
}
