package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.console.AuditTrail.Action;
import io.herald.console.AuditTrail.Entry;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AuditTrailTest {
  private static final Instant NOON = Instant.parse("2026-12-21T12:00:00Z");
  private static final List<String> NODES = List.of("a:4151", "b:4151", "c:4151");

  private static Entry entry(long second, String node, String what, String query, int result) {
    Instant at = NOON.plusSeconds(second).plusMillis(NODES.indexOf(node));
    return new Entry(
        at, "alice", "POST " + what, "orders", "billing", query, "", "10.0.0.7", result, node);
  }

  private static Stream<Entry> everywhere(long second, String what, String query) {
    return NODES.stream().map(node -> entry(second, node, what, query, 200));
  }

  private static List<String> told(boolean isEverywhere, Stream<Entry> entries) {
    return AuditTrail.of(entries.toList(), isEverywhere, NODES, node -> node.replace(":4151", ""))
        .stream()
        .map(Action::text)
        .toList();
  }

  @Test
  void anActionOnAllNodesIsOneSentence() {
    Stream<Entry> entries =
        Stream.of(
                everywhere(0, "/channel/pause", ""),
                everywhere(2, "/channel/unpause", ""),
                everywhere(4, "/channel/pause", ""),
                everywhere(6, "/channel/pause", ""))
            .flatMap(each -> each);
    assertThat(told(false, entries))
        .containsExactly(
            "alice paused orders/billing on all 3 nodes",
            "alice paused orders/billing on all 3 nodes",
            "alice unpaused orders/billing on all 3 nodes",
            "alice paused orders/billing on all 3 nodes");
  }

  @Test
  void previewsAreLeftOut() {
    assertThat(told(false, everywhere(0, "/cluster/recover", "lost=a"))).isEmpty();
    assertThat(told(false, everywhere(0, "/channel/redrive", "limit=9&dry_run=true"))).isEmpty();
    assertThat(told(false, everywhere(0, "/channel/config", "ttl=1s&dry_run=true"))).isEmpty();
  }

  @Test
  void aChangeCannotPassForAPreview() {
    assertThat(told(false, everywhere(0, "/cluster/recover", "execute=true"))).hasSize(1);
    assertThat(told(false, everywhere(0, "/cluster/recover", "lost=" + "a".repeat(195))))
        .as("execute=true may have been cut off")
        .hasSize(1);
    assertThat(told(false, everywhere(0, "/channel/delete", "dry_run=true"))).hasSize(1);
    assertThat(told(false, everywhere(0, "/channel/redrive", "x=dry_run=true"))).hasSize(1);
    assertThat(told(false, everywhere(0, "/channel/seek", "dry_run=false&dry_run=true")))
        .hasSize(1);
  }

  @Test
  void reportsWhereAnActionRanAndWhetherItSucceeded() {
    Stream<Entry> entries =
        Stream.of(
            entry(0, "a:4151", "/channel/seek", "to=timestamp:1797854400000&dry_run=false", 200),
            entry(0, "b:4151", "/channel/seek", "to=timestamp:1797854400000&dry_run=false", 404),
            entry(0, "c:4151", "/channel/seek", "to=timestamp:1797854400000&dry_run=false", 503),
            entry(60, "a:4151", "/channel/%d", "%zz&a=b+c", 401));
    assertThat(told(false, entries))
        .containsExactly(
            "alice tried to call POST /channel/%d for orders/billing (%zz, a=b c); rejected by a: 401",
            "alice moved orders/billing to another message (to=2026-12-21T12:00:00Z) on a; rejected by c: 503");
  }

  private static Entry ofSite(long second, String node, String what, String value, int result) {
    return new Entry(
        NOON.plusSeconds(second), "alice", "POST " + what, "", "", "", value, "::1", result, node);
  }

  @Test
  void aChangeThatMayHaveTakenEffectIsNotRejected() {
    Entry pending = ofSite(0, "a:4151", "/cluster/freeze", "pending", 503);
    assertThat(told(true, Stream.of(pending))).containsExactly("alice began to freeze the site");
    assertThat(told(true, Stream.of(pending, ofSite(5, "a:4151", "/cluster/freeze", "", 200))))
        .containsExactly("alice froze the site");
    assertThat(told(true, Stream.of(ofSite(0, "a:4151", "/cluster/freeze", "", 503))))
        .containsExactly("alice tried to freeze the site; rejected by a: 503");
    assertThat(told(true, Stream.of(entry(0, "a:4151", "/channel/empty", "", 504))))
        .containsExactly("alice tried to empty orders/billing; outcome unknown on a");
  }

  @Test
  void theCopiesOfAStoppedNodesEntryAreOneAction() {
    Entry drain = ofSite(0, "d:4151", "/cluster/drain", "", 200);
    assertThat(told(true, Stream.of(drain, drain, ofSite(0, "e:4151", "/cluster/drain", "", 200))))
        .containsExactly("alice stopped a node on d");
  }

  @Test
  void endpointsWithTheSameLastWordAreToldApart() {
    assertThat(told(true, Stream.of(ofSite(0, "a:4151", "/cluster/removal/cancel", "", 200))))
        .containsExactly("alice canceled the removal of a node on a");
  }

  @Test
  void aSharedStoreOmitsNodeNames() {
    assertThat(told(true, Stream.of(entry(0, "b:4151", "/channel/empty", "", 200))))
        .containsExactly("alice emptied orders/billing");
  }
}
