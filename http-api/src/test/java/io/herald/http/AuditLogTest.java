package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.LogLevel;
import io.herald.testkit.CapturedLog;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Isolated;

/** The audit log without authentication; {@link HttpAuthTest} covers the authenticated case. */
@Isolated("reads or changes the log of the whole JVM")
class AuditLogTest {
  @RegisterExtension static final TestNode nsqd = TestNode.start();
  @RegisterExtension static final TestLookup nsqlookupd = TestLookup.start();

  private final CapturedLog audit = CapturedLog.of("audit");

  @AfterEach
  void hearNoMore() {
    audit.close();
    LogLevels.start(LogLevel.INFO);
  }

  @Test
  void logsEveryTopicChange() {
    for (String change : List.of("create", "pause", "unpause", "empty", "delete")) {
      nsqd.probe().post("/topic/" + change + "?topic=t", "");
    }

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"POST /topic/create\" topic=t channel=- from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/pause\" topic=t channel=- from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/unpause\" topic=t channel=- from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/empty\" topic=t channel=- from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/delete\" topic=t channel=- from=127.0.0.1 result=200");
  }

  /** The header stands in for a loopback connection of another user. */
  @Test
  void tellsAGuestFromTheNodesOwnUser() {
    String relayed = "Forwarded: for=unknown";
    nsqd.probe().send("POST", "/topic/create?topic=g", new byte[0], relayed);
    nsqd.probe().send("POST", "/topic/config?topic=g&ttl=1h", new byte[0], relayed);
    nsqd.probe().post("/topic/delete?topic=g", "");

    assertThat(audit.lines())
        .containsExactly(
            "who=guest what=\"POST /topic/create\" topic=g channel=- from=127.0.0.1 result=200",
            "who=guest what=\"POST /topic/config\" topic=g channel=- query=\"ttl=1h\" from=127.0.0.1 result=401",
            "who=- what=\"POST /topic/delete\" topic=g channel=- from=127.0.0.1 result=200");
  }

  @Test
  void logsEveryChannelChange() {
    nsqd.probe().post("/topic/create?topic=t2", "");
    audit.clear();
    for (String change : List.of("create", "pause", "unpause", "empty", "delete")) {
      nsqd.probe().post("/channel/" + change + "?topic=t2&channel=c", "");
    }

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"POST /channel/create\" topic=t2 channel=c from=127.0.0.1 result=200",
            "who=- what=\"POST /channel/pause\" topic=t2 channel=c from=127.0.0.1 result=200",
            "who=- what=\"POST /channel/unpause\" topic=t2 channel=c from=127.0.0.1 result=200",
            "who=- what=\"POST /channel/empty\" topic=t2 channel=c from=127.0.0.1 result=200",
            "who=- what=\"POST /channel/delete\" topic=t2 channel=c from=127.0.0.1 result=200");
  }

  @Test
  void logsLookupChanges() {
    nsqlookupd.probe().post("/topic/create?topic=t", "");
    nsqlookupd.probe().post("/topic/tombstone?topic=t&node=b:1", "");
    nsqlookupd.probe().post("/cluster/drain", "");

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"POST /topic/create\" topic=t channel=- from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/tombstone\" topic=t channel=- query=\"node=b:1\""
                + " from=127.0.0.1 result=200",
            "who=- what=\"POST /cluster/drain\" topic=- channel=- from=127.0.0.1 result=200");
  }

  @Test
  void logsSettingsWithTheirValues() {
    put("/config/log_level?logger=a.b&cluster=false", "debug");
    put("/config/log_level", "verbose\nwho=x");
    put("/config/nsqlookupd_tcp_addresses", "[]");
    nsqd.probe().post("/loglevel/set?loglevel=2", "");
    nsqd.probe().post("/topic/create?topic=many&partition_num=3", "");

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"PUT /config/log_level\" topic=- channel=-"
                + " query=\"logger=a.b&cluster=false\" value=\"debug\" from=127.0.0.1 result=200",
            "who=- what=\"PUT /config/log_level\" topic=- channel=-"
                + " value=\"verbose\\u000awho=x\" from=127.0.0.1 result=400",
            "who=- what=\"PUT /config/nsqlookupd_tcp_addresses\" topic=- channel=-"
                + " value=\"[]\" from=127.0.0.1 result=200",
            "who=- what=\"POST /loglevel/set\" topic=- channel=- query=\"loglevel=2\""
                + " from=127.0.0.1 result=200",
            "who=- what=\"POST /topic/create\" topic=many channel=- query=\"partition_num=3\""
                + " from=127.0.0.1 result=200");
    put("/config/log_level?logger=a.b", "reset");
  }

  @Test
  void spacesAreEscapedOnlyWhereTheyCouldForgeAField() {
    put("/config/log_level", "a b c=d result=200");

    assertThat(audit.lines())
        .singleElement()
        .asString()
        .endsWith(" value=\"a b c=d\\u0020result=200\" from=127.0.0.1 result=400");
  }

  @Test
  void logsFailedChanges() {
    nsqd.probe().post("/topic/delete?topic=none", "");
    nsqd.probe().post("/channel/empty?topic=!!&channel=c", "");
    nsqd.probe().post("/topic/create", "");

    assertThat(audit.lines())
        .containsExactly(
            "who=- what=\"POST /topic/delete\" topic=none channel=- from=127.0.0.1 result=404",
            "who=- what=\"POST /channel/empty\" topic=!! channel=c from=127.0.0.1 result=400",
            "who=- what=\"POST /topic/create\" topic=- channel=- from=127.0.0.1 result=400");
  }

  @Test
  void repeatedAndMalformedNamesAreShown() {
    nsqd.probe().post("/topic/delete?topic=a&topic=b", "");
    nsqd.probe().post("/topic/delete?topic=a&x=;", "");

    assertThat(audit.lines())
        .satisfiesExactly(
            line -> assertThat(line).contains(" topic=a channel=- query=\"topic=b\" "),
            line -> assertThat(line).contains(" topic=- channel=- query=\"topic=a&...;\" "));
  }

  @Test
  void credentialsAreMaskedWhereverTheyAre() {
    String secret = "herald_hunter2" + "X".repeat(36);
    List<String> queries =
        List.of(
            "access_token=hunter2",
            "%61uth=hunter2",
            "hunter2",
            "hunter2==",
            "topic=a;pw=hunter2",
            "topic=a?access_token=hunter2",
            "node=http://me:hunter2@host",
            "receipt=hunter2",
            "topic=" + secret);
    queries.forEach(query -> nsqd.probe().post("/topic/delete?" + query, ""));
    put("/config/" + secret, secret);

    assertThat(audit.lines())
        .hasSize(queries.size() + 1)
        .noneMatch(line -> line.contains("hunter2"));
    assertThat(nsqd.probe().get("/audit").text())
        .contains("access_token=...")
        .doesNotContain("hunter2");
  }

  @Test
  void doesNotLogQueriesOrPublishes() {
    nsqd.probe().get("/stats");
    nsqd.probe().get("/config/log_level");
    nsqd.probe().post("/pub?topic=busy", "x");
    nsqd.probe().get("/nothing");
    nsqlookupd.probe().get("/cluster");

    assertThat(audit.lines()).isEmpty();
  }

  /** Even at the log level that suppresses everything else. */
  @Test
  void cannotBeSilenced() {
    put("/config/log_level", "fatal");
    put("/config/log_level?logger=audit", "fatal");
    nsqd.probe().post("/topic/delete?topic=none", "");

    assertThat(audit.lines())
        .hasSize(3)
        .last()
        .isEqualTo(
            "who=- what=\"POST /topic/delete\" topic=none channel=- from=127.0.0.1 result=404");
  }

  private static void put(String target, String body) {
    nsqd.probe().send("PUT", target, body.getBytes(UTF_8));
  }
}
