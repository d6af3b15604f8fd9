package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The endpoints that Herald adds to those of nsqd and nsqlookupd, byte for byte. */
class ClusterEndpointsTest {
  @RegisterExtension static final TestNode nsqd = TestNode.start();
  @RegisterExtension static final TestLookup nsqlookupd = TestLookup.start();

  @Test
  void readyReportsProblemsOnBothSites() {
    for (HttpProbe site : new HttpProbe[] {nsqd.probe(), nsqlookupd.probe()}) {
      Reply reply = site.get("/ready");
      assertThat(reply.code()).isEqualTo(503);
      assertThat(reply.text())
          .isEqualTo(
              "{\"code\":\"NOT_READY\",\"message\":\"joining; disk \\\"a\\\" is full\","
                  + "\"ready\":false,\"problems\":"
                  + "{\"joined\":\"joining\",\"store\":\"disk \\\"a\\\" is full\"}}");
    }
  }

  @Test
  void aliveSucceedsOnBothSites() {
    for (HttpProbe site : new HttpProbe[] {nsqd.probe(), nsqlookupd.probe()}) {
      Reply reply = site.get("/alive");
      assertThat(reply.code()).isEqualTo(200);
      assertThat(reply.text()).isEqualTo("{\"alive\":true,\"problems\":{}}");
    }
  }

  @Test
  void clusterListsTheDetailsOfEachNode() {
    Reply reply = nsqlookupd.probe().get("/cluster");
    assertThat(reply.code()).isEqualTo(200);
    assertThat(reply.text())
        .isEqualTo(
            "{\"cluster\":\"blue\",\"self\":\"h1:1\",\"leader\":\"h2:1\",\"members\":["
                + "{\"name\":\"one\",\"address\":\"h1:1\",\"status\":\"up\",\"roles\":[\"broker\"],"
                + "\"reachable\":true,\"version\":\"0.1.0\",\"tcp_address\":\"b1:2\","
                + "\"http_address\":\"b1:3\",\"lookup_tcp_address\":\"b1:4\","
                + "\"lookup_http_address\":\"b1:5\",\"partitions\":7,\"load\":1200,"
                + "\"replicas\":[{\"group\":0,\"role\":\"follower\",\"term\":4,\"leader\":\"h2:1\","
                + "\"commit_index\":90,\"lag\":3,\"elections\":2,\"in_sync\":true,"
                + "\"stalled_seconds\":0}]},"
                + "{\"name\":\"\",\"address\":\"h2:1\",\"status\":\"down\",\"roles\":[],"
                + "\"reachable\":false,\"version\":\"\",\"tcp_address\":\"\","
                + "\"http_address\":\"\",\"lookup_tcp_address\":\"\",\"lookup_http_address\":\"\","
                + "\"partitions\":-1,\"load\":-1,\"replicas\":[]}],"
                + "\"nodes\":[],\"groups\":[],\"warnings\":[]}");
  }

  @Test
  void drainRequiresPost() {
    int before = nsqlookupd.status.drains.get();
    assertThat(nsqlookupd.probe().get("/cluster/drain").code()).isEqualTo(405);
    assertThat(nsqlookupd.status.drains).hasValue(before);

    assertThat(nsqlookupd.probe().post("/cluster/drain", "").code()).isEqualTo(200);
    assertThat(nsqlookupd.status.drains).hasValue(before + 1);
  }

  @Test
  void aDrainMayWaitUntilNoMessageIsLeft() {
    int before = nsqlookupd.status.drains.get();
    assertThat(nsqlookupd.probe().post("/cluster/drain?until=empty", "").code()).isEqualTo(200);
    assertThat(nsqlookupd.status.drainsUntilEmpty).hasValue(1);
    assertThat(nsqlookupd.probe().post("/cluster/drain?until=full", "").code()).isEqualTo(400);
    assertThat(nsqlookupd.status.drains).hasValue(before);
  }

  @Test
  void removeReportsRemainingReplicasOrWhyItIsImpossible() {
    assertThat(nsqlookupd.probe().post("/cluster/remove?node=h1:1", "").text())
        .isEqualTo(
            "{\"remaining_replicas\":2,\"reachable\":true,\"warnings\":[],\"disk\":\"1f@h1:1\"}");
    assertThat(nsqlookupd.probe().get("/cluster/removal?disk=1f@h1:1").text()).contains(":2,");
    assertThat(nsqlookupd.probe().post("/cluster/removal/cancel?node=h2:1", "").text())
        .contains("CANNOT_CANCEL");
    assertThat(nsqlookupd.probe().post("/cluster/remove?node=h2:1", "").text())
        .contains("CANNOT_LEAVE", "there would be 2");
  }

  @Test
  void theNsqdSiteHasNoClusterEndpoints() {
    assertThat(nsqd.probe().get("/cluster").code()).isEqualTo(404);
  }

  @Test
  void aRecoveryIsADryRunUnlessItIsExecuted() {
    assertThat(nsqlookupd.probe().post("/cluster/recover?lost=a,b&lost=c", "").text())
        .isEqualTo(
            "{\"groups\":[{\"number\":1,\"has_messages\":true,\"address\":\"h1:1\","
                + "\"source\":\"complete\",\"topics\":[\"a\",\"b\",\"c\"],\"replicas\":[]}],"
                + "\"remaining_nodes\":1}");
    assertThat(nsqlookupd.probe().post("/cluster/recover?execute=true", "").text())
        .contains("OUTCOME_UNKNOWN", "h1:1 did not respond");
    assertThat(nsqlookupd.probe().post("/cluster/recover?execute=yes", "").code()).isEqualTo(400);
  }
}
