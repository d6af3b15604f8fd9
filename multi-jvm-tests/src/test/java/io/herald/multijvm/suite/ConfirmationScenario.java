package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What Herald says before it discards or replays messages. */
abstract class ConfirmationScenario extends ClientScenario {
  private static final String ALL_THREE = "this would discard 3 unfinished messages";

  private String ofTopic;
  private String ofChannel;

  @BeforeEach
  void createBacklog() throws Exception {
    ofTopic = "?topic=" + topic;
    ofChannel = ofTopic + "&channel=c";
    broker.http().change("/topic/create" + ofTopic);
    broker.http().change("/channel/create" + ofChannel);
    assertThat(broker.http().post("/mpub" + ofTopic, "a\nb\nc").status()).isEqualTo(200);
  }

  private String unconfirmed(String path, String body) throws Exception {
    HttpProbe.Response response = broker.http().post(path, body);
    assertThat(response.status()).as(response.text()).isEqualTo(409);
    assertThat(response.json().path("code").asText()).isEqualTo("CONFIRMATION_REQUIRED");
    return response.json().path("message").asText();
  }

  private JsonNode dryRun(String path) throws Exception {
    HttpProbe.Response response = broker.http().post(path + "&dry_run=true");
    assertThat(response.status()).as(response.text()).isEqualTo(200);
    return response.json();
  }

  private void awaitOlderThanOneMillisecond(String subject) throws Exception {
    Await.until(
        "the messages are older than the TTL",
        () -> dryRun("/topic/config" + subject + "&ttl=1ms").has("discards"));
  }

  private String undo(String query) throws Exception {
    return broker.http().get("/topic/undo" + query).json().path("undo").asText();
  }

  @Test
  void aSizeLimitThatDropsABacklogNeedsAConfirmation() throws Exception {
    String config = "/topic/config" + ofTopic;
    String warning = ALL_THREE + " because of limit-bytes; this cannot be undone; nothing was";
    broker.http().change(config + "&limit-bytes=10"); // only rejects publishes
    assertThat(unconfirmed(config + "&when-full=drop-oldest", "")).startsWith(warning);
    broker.http().change(config + "&limit-bytes=1GiB&when-full=drop-oldest");
    broker.http().change(config + "&overflow-limit-bytes=10&overflow-when-full=drop-oldest");
    assertThat(unconfirmed(config + "&limit-bytes=10", "")).startsWith(warning);
    assertThat(unconfirmed("/topic/apply" + ofTopic, "{\"limit-bytes\":10}")).startsWith(warning);
    assertThat(dryRun(config + "&limit-bytes=10").path("discards").asText()).startsWith(ALL_THREE);
    assertThat(broker.http().get(config).text()).contains("\"1GiB\"");

    broker.http().change(config + "&limit-bytes=10&confirm=true");
    awaitChannel("c", "/depth", 0);
  }

  @Test
  void theOverflowHasItsOwnLimit() throws Exception {
    String config = "/topic/config" + ofTopic;
    broker.http().change(config + "&when-limited=overflow&overflow-when-full=drop-oldest");
    Await.until(
        "the node uses the overflow",
        () -> broker.http().post("/pub" + ofTopic + "&header.priority=low", "d"),
        stored -> stored.header("Herald-Message-Id").orElseThrow().startsWith("0400"));
    assertThat(unconfirmed(config + "&overflow-limit-bytes=10", ""))
        .startsWith("this would discard 1 unfinished message because of overflow-limit-bytes;");
  }

  @Test
  void aTtlNeedsAConfirmationOnlyForMessagesThatItExpires() throws Exception {
    String config = "/topic/config" + ofTopic;
    assertThat(broker.http().post("/pub" + ofTopic + "&defer=600000", "d").status()).isEqualTo(200);
    broker.http().change(config + "&ttl=1h");
    awaitOlderThanOneMillisecond(ofTopic);
    assertThat(unconfirmed(config + "&ttl=1ms", "")).startsWith(ALL_THREE + " because of ttl;");
    broker.http().change(config + "&ttl=");

    broker.http().change("/channel/pause" + ofChannel); // so that the messages stay
    broker.http().change(config + "&ttl=1ms&confirm=true");
    broker.http().change(config + "&ttl=1ms"); // as a declaration does at every startup
  }

  @Test
  void messagesThatWaitForAChannelCountToo() throws Exception {
    assertThat(broker.http().post("/pub" + ofTopic + ".held", "a").status()).isEqualTo(200);
    awaitOlderThanOneMillisecond(ofTopic + ".held");
    assertThat(undo(ofTopic + ".held&action=empty")).contains("by creating a channel from 20");
  }

  @Test
  void channelSettingsThatDiscardNeedAConfirmation() throws Exception {
    String config = "/channel/config" + ofChannel;
    assertThat(unconfirmed(config + "&skip=true", ""))
        .startsWith(ALL_THREE + " because of skip; this can be undone for");
    assertThat(unconfirmed("/topic/apply" + ofTopic, "{\"channels\":{\"c\":{\"skip\":true}}}"))
        .startsWith(ALL_THREE);
    assertThat(unconfirmed(config + "&expire-unused=1s", ""))
        .startsWith(ALL_THREE + " because of expire-unused; this can be undone for");
    broker.http().change(config + "&expire-unused=1h&skip=false");
    assertThat(dryRun(config + "&unwanted=finish").has("discards")).isFalse();
    try (NsqConnection consumer = broker.connect()) {
      consumer.identify(
          "{\"ext_filter\":{\"type\":1,\"filter_ext_key\":\"a\",\"filter_data\":\"b\"}}");
      consumer.sub(topic, "c");
      assertThat(dryRun(config + "&expire-unused=1s").has("discards")).isFalse();
      assertThat(unconfirmed(config + "&unwanted=finish", ""))
          .startsWith("the effect cannot be determined, and this may discard up to 3 unfinished");
    }
  }

  @Test
  void aConfirmationSaysWhetherAndHowToUndo() throws Exception {
    String config = "/topic/config" + ofTopic;
    String empty = ofChannel + "&action=empty";
    broker.http().change(config + "&retention-age=5h");
    String undo = undo(empty);
    assertThat(undo).startsWith("this can be undone for 5h by seeking the channel back to 20");
    assertThat(unconfirmed("/channel/seek" + ofChannel + "&to=end", "")).contains(undo);
    assertThat(undo(ofChannel + "&action=delete")).contains("creating and configuring the channel");
    broker.http().change("/channel/empty" + ofChannel);
    broker.http().change("/channel/seek" + ofChannel + "&to=" + undo.replaceAll(".* to |,.*", ""));
    awaitChannel("c", "/depth", 3);

    broker.http().change(config + "&ttl=1h");
    assertThat(undo(empty)).endsWith("ttl of 1h expire on replay unless you raise it first");
    broker.http().change(config + "&retention-bytes=10");
    assertThat(undo(empty)).startsWith("this cannot be undone completely");
    broker.http().change(config + "&retention-age=0s");
    assertThat(undo(empty)).isEqualTo("this cannot be undone, because retention-age is 0");
  }

  @Test
  void anEphemeralTopicRetainsNothing() throws Exception {
    String ephemeral = ofTopic + "%23ephemeral";
    try (NsqConnection client = broker.connect()) {
      client.sub(topic + "#ephemeral", "c");
      client.pub(topic + "#ephemeral", "a");
      assertThat(undo(ephemeral + "&channel=c&action=empty"))
          .isEqualTo("this cannot be undone, because the topic is ephemeral");
      broker.http().change("/topic/config" + ephemeral + "&ttl=1h");
      awaitOlderThanOneMillisecond(ephemeral);
    }
  }

  @Test
  void aRewindCountsOnlyWhatItDelivers() throws Exception {
    String rewind = "/channel/seek" + ofChannel + "&to=beginning";
    broker.http().change("/channel/empty" + ofChannel);
    broker.http().change("/topic/config" + ofTopic + "&ttl=1h");
    assertThat(dryRun(rewind).path("replayed").asInt()).isEqualTo(3);
    assertThat(dryRun(rewind).has("warnings")).isFalse();

    broker.http().change("/channel/config" + ofChannel + "&skip=true");
    assertThat(dryRun(rewind).path("replayed").asInt()).isZero();
    assertThat(dryRun(rewind).at("/warnings/0").asText()).contains("skip=true");

    broker.http().change("/channel/config" + ofChannel + "&skip=");
    broker.http().change("/topic/config" + ofTopic + "&ttl=1ms");
    Await.until("all would expire", () -> dryRun(rewind).path("replayed").asInt() == 0);
    JsonNode moved = broker.http().post(rewind).json();
    assertThat(moved.findValuesAsText("replayed")).containsOnly("0");
    assertThat(moved.at("/warnings/0").asText()).contains("ttl of 1ms expire");
    String create = "/channel/create" + ofTopic + "&channel=late&from=beginning";
    assertThat(dryRun(create).at("/warnings/0").asText()).contains("ttl of 1ms expire");
  }
}
