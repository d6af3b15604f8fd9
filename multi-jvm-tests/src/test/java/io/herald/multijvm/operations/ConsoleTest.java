package io.herald.multijvm.operations;

import static com.microsoft.playwright.assertions.PlaywrightAssertions.assertThat;
import static io.herald.multijvm.operations.ConsoleLocators.button;
import static io.herald.multijvm.operations.ConsoleLocators.link;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.microsoft.playwright.Locator;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.Route.FulfillOptions;
import com.microsoft.playwright.options.AriaRole;
import com.microsoft.playwright.options.ColorScheme;
import com.sun.net.httpserver.HttpServer;
import io.herald.broker.auth.BearerToken;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Browser;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the web console in a real browser. */
@HeraldOnly("has no console")
@Tag("long")
class ConsoleTest {
  private static final Duration SOON = Duration.ofSeconds(10);

  private static final String WITHOUT_QUORUM =
      """
      {"nodes": [], "problems": [], "alerts": ["Raft group 1 has no quorum."],
       "members": [{"name": "two", "address": "b:1", "status": "lost", "reachable": false}],
       "store_nodes": [{"address": "b:1", "state": "active", "responsive": false}],
       "groups": [{"number": 1, "has_messages": true, "bytes": 0, "problem": "no quorum",
         "replicas": [{"address": "b:1", "state": "member", "online": false}]}]}
      """;
  private static final String DRY_RUN =
      """
      {"answers": {"a:2": {"remaining_nodes": 1, "groups": [{"number": 1, "address": "a:1",
        "has_messages": true, "source": "complete", "topics": ["orders"]}]}}}
      """;

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static Browser browser;

  @BeforeAll
  static void startBrowser() {
    browser = Browser.start();
  }

  @AfterAll
  static void stopBrowser() {
    if (browser != null) {
      browser.close();
    }
  }

  /**
   * A name that is not a substring of another and sorts onto the first page, however many topics
   * other classes have created.
   */
  private static String topic() {
    return "a-" + BROKER.topic() + "-z";
  }

  private static Page open(String path) {
    return browser.open(BROKER.process().console(), path);
  }

  /** Publishes JSON bodies and has a channel of the topic finish them. */
  private static String finished(int messages) throws IOException {
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      client.sub(topic, "ch");
      client.rdy(1);
      for (int i = 0; i < messages; i++) {
        client.pub(topic, "{\"order\":{\"id\":" + i + "}}");
        client.fin(client.delivery().id());
      }
    }
    return topic;
  }

  private static long waiting(String topic) throws Exception {
    return BROKER.http().channelStats(topic, "ch").path("depth").asLong();
  }

  /** Formatted for a date input. */
  private static String inDays(int days) {
    return LocalDateTime.now(ZoneId.systemDefault()).plusDays(days).withNano(0).toString();
  }

  @Test
  void theOverviewLinksToTheChannelWithABacklog() throws Exception {
    String topic = topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=ch");
    String bodies = "x\n".repeat(54_321); // more than any other test leaves behind
    BROKER.http().post("/mpub?topic=" + topic, bodies);

    Page page = open("");
    page.getByText(topic + "/ch has 54,321 messages and no consumer.").click();

    assertThat(page).hasURL(java.util.regex.Pattern.compile(".*/topics/" + topic + "/ch"));
    assertThat(page.getByText("No consumer is connected.")).isVisible();
    BROKER.http().post("/pub?topic=" + topic, "one more");
    assertThat(page.getByLabel("Diagnosis")).containsText("54,322 messages"); // without a reload
    link(page, "Waiting").click();
    assertThat(page.getByText("1 to 100 of 54,322 messages")).isVisible();
    link(page, "Next").click();
    assertThat(page.getByText("101 to 200 of 54,322 messages")).isVisible();
    BROKER.http().post("/topic/delete?topic=" + topic);
  }

  /** The cluster is simulated, because real nodes would take a minute to start and fail. */
  @Test
  void theNodesPageShowsADryRunBeforeItRecovers() {
    Page page = open("nodes");
    assertThat(page.locator("tbody tr")).hasCount(1);
    assertThat(button(page, "Drain")).isVisible();
    assertThat(button(page, "Remove")).hasCount(0);

    List<String> queries = new CopyOnWriteArrayList<>();
    String event = "event: answer\ndata: " + WITHOUT_QUORUM.replace("\n", "") + "\n\n";
    page.route(
        "**/view/nodes",
        route ->
            route.fulfill(new FulfillOptions().setContentType("text/event-stream").setBody(event)));
    page.route(
        url -> url.contains("/do/cluster/recover"),
        route -> {
          queries.add(URI.create(route.request().url()).getQuery());
          route.fulfill(new FulfillOptions().setBody(DRY_RUN));
        });
    page.reload();
    assertThat(page.getByLabel("Raft groups")).containsText("two, lost");
    button(page, "Recover…").last().click();
    assertThat(page.getByRole(AriaRole.DIALOG)).containsText("lose their newest messages: orders");
    assertThat(queries).containsExactly("lost=b:1");
    page.getByLabel("to confirm").fill("recover");
    button(page, "Recover").click();
    page.waitForCondition(() -> queries.contains("lost=b:1&execute=true"));
  }

  /** Browsers treat this path segment as the parent directory. */
  @Test
  void aTopicCalledDotDotHasAPageLikeAnyOther() throws Exception {
    BROKER.http().post("/pub?topic=..", "in the right place");
    Page page = open("topics");
    link(page, "..").click();
    assertThat(page.getByText("in the right place")).isVisible();
    page.reload();
    assertThat(page.getByText("in the right place")).isVisible();
    BROKER.http().post("/topic/delete?topic=..");
  }

  @Test
  void aMessageAndItsTimelineCanBeViewedWithoutConsumingIt() throws Exception {
    String topic = finished(3);

    Page page = open("topics/" + topic);
    Locator newest = page.getByText("{\"order\":{\"id\":2}}");
    newest.hover();
    BROKER.http().post("/pub?topic=" + topic, "newer");
    assertThat(page.getByText("1 new message not shown yet"))
        .isVisible(); // so that the list does not shift
    newest.click();
    assertThat(page.locator("pre.body")).hasText("{\n  \"order\": {\n    \"id\": 2\n  }\n}");
    link(page, "Timeline").click();

    assertThat(page.locator("ol.timeline li").first()).containsText("Published by 127.0.0.1:");
    assertThat(page.locator("ol.timeline li").last()).containsText("ch: finished");
  }

  @Test
  void aPublisherIsFoundAndItsConnectionIsClosed() throws Exception {
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      client.identify("{\"client_id\":\"shop-7\"}");
      client.pub(topic, "order");
      Page page = open("topics/" + topic + "?tab=publishers");
      link(page, "All connections of this topic").click();
      assertThat(page.locator("h1")).containsText("Connections of " + topic);
      assertThat(page.locator("tbody tr")).containsText("shop-7");
      button(page, "Close").click();
      button(page, "Close the connection").click();
      assertThat(page.getByText("No connections.")).isVisible();
    }
  }

  @Test
  void aReplayIsPreviewedAndThenRun() throws Exception {
    String topic = finished(5);

    Page page = open("topics/" + topic + "/ch?tab=replay");
    button(page, "Preview").click();
    assertThat(page.getByText("This redelivers 5 messages")).isVisible();
    assertThat(waiting(topic)).as("nothing has happened yet").isZero();
    button(page, "Replay").click();
    Await.until("all messages wait again", SOON, () -> waiting(topic), count -> count == 5);

    page.getByLabel("Replay from").fill(inDays(1));
    button(page, "Preview").click();
    button(page, "Skip them").click();
    Locator confirmation = page.getByRole(AriaRole.DIALOG);
    assertThat(confirmation).containsText("Skip 5 messages");
    assertThat(confirmation).containsText("This can be undone for 72h by seeking the channel back");
    assertThat(waiting(topic)).as("nothing has happened yet").isEqualTo(5);
    confirmation.locator("button.go").click();
    Await.until("none waits", SOON, () -> waiting(topic), count -> count == 0);
  }

  @Test
  void aDeadLetterIsRedriven() throws Exception {
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      client.sub(topic, "ch");
      BROKER.http().post("/channel/config?topic=" + topic + "&channel=ch&max-attempts=1");
      client.rdy(1);
      for (String body : List.of("letter 1", "letter 2", "letter 3")) {
        client.pub(topic, body);
        client.req(client.delivery().id(), Duration.ZERO);
      }
      awaitDeadLetters(topic, 3);
      Page page = open("topics/" + topic + "/ch?tab=dead");
      assertThat(page.getByText("requeued, 1 attempt")).hasCount(3);
      page.getByText("letter 2").click();
      button(page, "Redrive").click();
      ReceivedMessage message = client.delivery(SOON).orElseThrow();
      assertThat(message.text()).isEqualTo("letter 2");
      client.fin(message.id());

      // The dialog keeps the count that the page had when it was opened.
      assertThat(page.locator("table.reasons td.n").first()).hasText("2");
      button(page, "Redrive all to ch").click();
      assertThat(page.getByRole(AriaRole.DIALOG)).containsText("Redrive 2 messages to ch");
      button(page, "Redrive only one").click();
      ReceivedMessage sentBack = client.delivery(SOON).orElseThrow();
      assertThat(sentBack.text()).isEqualTo("letter 1");
      assertThat(page.getByText("requeued, 1 attempt")).hasCount(1);
      Locator life = open("messages/" + topic + "/" + sentBack.id()).locator("ol.timeline li");
      assertThat(life.first()).containsText("Redriven to ch");
    }
  }

  /** Publishes one message per reason and dead-letters it; returns the IDs. */
  private static List<String> deadLetter(NsqConnection client, String topic, String... reasons)
      throws Exception {
    client.sub(topic, "ch");
    client.rdy(1);
    List<String> ids = new ArrayList<>();
    for (String reason : reasons) {
      client.pub(topic, "letter " + ids.size());
      String id = client.delivery().id();
      client.send("REQ " + id + " 0 dead=" + URLEncoder.encode(reason, UTF_8) + "\n");
      ids.add(id);
    }
    awaitDeadLetters(topic, reasons.length);
    return ids;
  }

  private static void awaitDeadLetters(String topic, int count) throws Exception {
    Await.until(
        "the dead letters are stored",
        () -> BROKER.http().channelStats(topic, "ch").path("dead_lettered_count").asInt(),
        stored -> stored == count);
  }

  @Test
  void deadLettersAreGroupedByReasonAndSelectedForRedrive() throws Exception {
    String topic = topic();
    String odd = "<b>100% & more</b>";
    try (NsqConnection client = BROKER.connect()) {
      List<String> ids = deadLetter(client, topic, "late", odd, "late", odd, odd);
      Page page = open("topics/" + topic + "/ch?tab=dead");
      Locator reasons = page.locator("table.reasons tbody td:not(:last-child)");
      assertThat(reasons).hasText(new String[] {odd, "3", "late", "2"});
      link(page, "late").click();
      assertThat(page.locator("a.short")).hasText(new String[] {"letter 0", "letter 2"});

      page.getByLabel("Select message " + ids.get(2)).check();
      page.getByLabel("Select reason " + odd).check();
      button(page, "Redrive 4 selected").click();
      page.getByRole(AriaRole.DIALOG).locator("button.go").click();

      assertThat(page.getByText("4 messages redriven to ch.")).isVisible();
      assertThat(reasons).hasText(new String[] {"late", "1"});
      assertThat(page.locator("a.short")).hasText(new String[] {"letter 0"});
      assertThat(button(page, "Redrive selected")).isDisabled();
    }
    assertThat(browser.complaints()).isEmpty();
  }

  @Test
  void aRedriveOfAShapeIsLimitedToTheFilteredDeadLetters() throws Exception {
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      String[] reasons =
          IntStream.range(0, 12)
              .mapToObj(n -> n == 10 ? "late" : "no order " + n)
              .toArray(String[]::new);
      deadLetter(client, topic, reasons);
      Page page = open("topics/" + topic + "/ch");
      Locator header = page.locator("dl.stats div:has-text('Dead letters') a");
      assertThat(header).hasText("12");
      header.click();
      Locator groups = page.locator("table.reasons tbody td:not(:last-child)");
      assertThat(groups).hasText(new String[] {"no order <*>", "11", "late", "1"});

      page.getByLabel("Text in the body").fill("LETTER 1");
      button(page, "Filter").click();
      assertThat(groups).hasText(new String[] {"no order <*>", "2", "late", "1"});
      link(page, "no order <*>").click();
      assertThat(page.locator("a.short")).hasText(new String[] {"letter 1", "letter 11"});
      button(page, "Redrive all matching to ch").click();
      assertThat(page.getByRole(AriaRole.DIALOG)).containsText("Redrive 2 messages to ch");
      page.getByRole(AriaRole.DIALOG).locator("button.go").click();
      assertThat(page.getByText("2 messages redriven to ch.")).isVisible();
      assertThat(header).hasText("10");
    }
    assertThat(browser.complaints()).isEmpty();
  }

  @Test
  void aSearchHighlightsTheNewestMatchesInLongLines() throws Exception {
    String topic = topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=ch");
    String match = "<img src=Ü>";
    String line = "x".repeat(2000) + "<b>" + match + "<script>";
    String publish = "/mpub?topic=" + topic;
    BROKER.http().post(publish + "&key=ann&header.tenant=a", line + "oldest");
    BROKER.http().post(publish + "&key=bob&header.tenant=a", (line + "\n").repeat(100));
    BROKER.http().post(publish + "&key=ann", line + "newest");
    Page page = open("topics/" + topic + "?tab=search");
    page.getByLabel("Text in the body").fill("<IMG SRC=ü>");
    button(page, "Search").click();
    Locator rows = page.locator("a.short");
    assertThat(rows).hasCount(100);
    assertThat(rows.first()).containsText("<b>" + match + "<script>newest");
    assertThat(rows.first().locator("mark")).hasText(match);
    button(page, "Search older messages").click();
    assertThat(page.getByText("102 messages found.")).isVisible();
    assertThat(rows.last()).containsText("oldest");

    page.getByLabel("Key").fill("ann");
    page.getByLabel("Header").fill("tenant=a");
    button(page, "Search").click();
    assertThat(page.getByText("1 message found.")).isVisible();
    rows.click();
    assertThat(page.locator(".open mark")).hasText(match);
    assertThat(page.locator("main img, main script, main td b")).hasCount(0);

    page.navigate(page.url().replace("?tab=search", "/ch?tab=ready"));
    assertThat(page.getByText("1 matching of 102 messages")).isVisible();
    assertThat(rows).containsText("oldest");
    assertThat(browser.complaints()).isEmpty();
    BROKER.http().post("/topic/delete?topic=" + topic);
  }

  @Test
  void bothPagesOfADeadLetterShowTheReasonAndRedriveIt() throws Exception {
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      List<String> ids = deadLetter(client, topic, "no such card", "too late");
      Page page = open("messages/" + topic + "/" + ids.get(0));
      Locator facts = page.locator("section.failure dd");
      assertThat(facts).containsText(new String[] {"no such card", "1"});
      button(page, "Redrive to ch").click();
      assertThat(page.getByText("has been redriven or discarded")).isVisible();
      ReceivedMessage first = client.delivery();
      assertThat(first.text()).isEqualTo("letter 0");
      client.fin(first.id());

      link(page, topic + "/ch").click();
      link(page, ids.get(1)).click();
      assertThat(link(page, topic + ".ch.dead")).isVisible();
      assertThat(facts).containsText(new String[] {"too late", "1", ids.get(1)});
      button(page, "Redrive to ch").click();
      assertThat(page.getByText("has been redriven or discarded")).isVisible();
      ReceivedMessage copy = client.delivery();
      assertThat(copy.text()).isEqualTo("letter 1");
      assertThat(link(page, copy.id())).isVisible();
    }
  }

  @Test
  void anOrderedChannelIsCreatedAndItsBlockedKeyIsRetriedAndSkipped() throws Exception {
    String topic = topic();
    Page page = open("topics");
    Locator go = page.getByRole(AriaRole.DIALOG).locator("button.go");
    button(page, "Create topic").click();
    page.getByLabel("Name").fill(topic);
    page.getByLabel("Partitions").fill("4");
    page.getByLabel("Ordered").check();
    go.click();
    assertThat(page.locator("h1 .mark")).hasText("ordered");
    button(page, "Create channel").click();
    page.getByLabel("Name").fill("ch");
    page.getByLabel("Order by").fill("key");
    page.getByLabel("keeps failing").selectOption("block");
    go.click();
    assertThat(page.getByText("ordered by key")).isVisible();
    link(page, "ch").click();

    try (NsqConnection client = BROKER.connect()) {
      client.sub(topic, "ch");
      client.rdy(8);
      BROKER.http().post("/mpub?topic=" + topic + "&key=%3Cann%3E", "first\nsecond");
      String id = client.delivery().id();
      client.send("REQ " + id + " 0 dead=declined\n");
      assertThat(page.locator("section.failure"))
          .containsText("Message " + id + " has failed (declined) and blocks key <ann>.");
      link(page, "Retry or skip").click();
      button(page, "Retry").click();
      assertThat(client.delivery().id()).isEqualTo(id);
      assertThat(page.locator("table.keys")).containsText("in flight");
      client.send("REQ " + id + " 0 dead=declined\n");
      button(page, "Skip").click();
      go.click();
      assertThat(client.delivery().text()).isEqualTo("second");
      assertThat(page.locator("section.failure")).hasCount(0);

      page = open("messages/" + topic + "/" + id);
      button(page, "Publish again").click();
      page.getByRole(AriaRole.DIALOG).locator("button.go").click();
      assertThat(page.getByText("The message was published again.")).isVisible();
      button(page, "Redrive to ch").click();
      Await.until(
          "both copies wait for the key, in its partition",
          () -> BROKER.http().get("/channel/keys?topic=" + topic + "&channel=ch").json(),
          keys -> keys.at("/keys/0/waiting").asInt() == 2);
    }
    BROKER.http().post("/topic/delete?topic=" + topic);
  }

  @Test
  void settingsShowTheEffectiveValueAndItsSource() throws Exception {
    String topic = finished(1);

    Page page = open("topics/" + topic + "?tab=settings");
    assertThat(effective(page, "retention-age")).hasText("72h (node’s default)");
    page.getByLabel("trace-one-in").fill("7");
    page.keyboard().press("Enter");
    assertThat(effective(page, "trace-one-in")).hasText("7 (set here)");

    page = open("topics/" + topic + "/ch?tab=settings");
    assertThat(effective(page, "trace-one-in")).hasText("7 (from the topic)");
    assertThat(effective(page, "dead-letter-topic")).hasText(topic + ".ch.dead (default)");
  }

  private static Locator effective(Page page, String setting) {
    return page.locator("tr:has(input[aria-label='" + setting + "']) td.effective");
  }

  @Test
  void aMessageIsPublishedWithAKeyAndHeadersAndPublishedAgainWithBoth() throws Exception {
    String topic = topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=ch");

    Page page = open("topics/" + topic);
    button(page, "Publish").click();
    page.getByLabel("Body").fill("an order");
    page.getByLabel("Key (optional").fill("José & co");
    page.getByLabel("Headers").fill("no colon");
    Locator publish = page.getByRole(AriaRole.DIALOG).locator("button.go");
    publish.click();
    assertThat(page.getByRole(AriaRole.ALERT)).hasText("Write each header as name: value.");
    page.getByLabel("Headers").fill("Tenant: a shop\n\nsee: http://x/?a=b;c\n");
    publish.click();
    page.locator("table.messages td.wide a").click();
    assertThat(page.locator("dl.facts dd"))
        .containsText(new String[] {"José & co", "a shop", "http://x/?a=b;c"});
    button(page, "Publish again").click();
    publish.click();

    assertThat(page.getByText("The message was published again.")).isVisible();
    JsonNode both = BROKER.http().get("/channel/peek?topic=" + topic + "&channel=ch").json();
    assertThat(both.findValuesAsText("key")).containsExactly("José & co", "José & co");
    assertThat(both.findValuesAsText("Tenant")).containsExactly("a shop", "a shop");
  }

  @Test
  void aTopicThatIsDeletedOverHttpDisappears() throws Exception {
    String topic = finished(1);
    Page page = open("topics?filter=" + topic);
    assertThat(link(page, topic)).isVisible();

    BROKER.http().post("/topic/delete?topic=" + topic);

    assertThat(page.getByText("No topics match")).isVisible();
    HttpProbe console = new HttpProbe(BROKER.process().console());
    for (String list : List.of("/api/topics", "/api/topics?inactive=true", "/view/find?q=a-")) {
      Await.until(
          list + " omits it", () -> console.get(list).text(), text -> !text.contains(topic));
    }
  }

  @Test
  void aChannelIsPausedAndResumed() throws Exception {
    String topic = finished(1);

    Page page = open("topics/" + topic + "/ch");
    button(page, "Pause").click();
    assertThat(page.getByText("paused", new Page.GetByTextOptions().setExact(true))).isVisible();
    assertThat(BROKER.http().channelStats(topic, "ch").path("paused").asBoolean()).isTrue();
    button(page, "Unpause").click();
    assertThat(button(page, "Pause")).isVisible();
    assertThat(BROKER.http().channelStats(topic, "ch").path("paused").asBoolean()).isFalse();

    link(page, "Audit").click();
    page.getByLabel("Filter").fill("Paused " + topic);
    assertThat(page.locator("tbody tr")).hasCount(2);
    assertThat(page.locator("tbody tr").last())
        .containsText("an anonymous user paused " + topic + "/ch");
  }

  @Test
  void aSearchIsInTheUrlAndTerminates() throws Exception {
    String topic = finished(3);

    Page page = open("topics/" + topic + "?tab=search");
    page.getByLabel("JSON field").fill("order.id");
    page.getByLabel("Value").fill("1");
    button(page, "Search").click();
    assertThat(page.getByText("1 message found.")).isVisible();
    page.reload();
    assertThat(page.getByText("1 message found.")).isVisible();
    assertThat(page.getByText("{\"order\":{\"id\":1}}")).isVisible();

    page.getByLabel("to", new Page.GetByLabelOptions().setExact(true)).fill(inDays(-1));
    button(page, "Search").click();
    assertThat(page.getByText("0 messages found.")).isVisible();

    page.locator("h1").click();
    page.keyboard().press("/");
    page.keyboard().type("\"id\":2");
    page.getByText("Messages in " + topic + " containing this text").waitFor();
    page.keyboard().press("Enter");
    assertThat(page.getByText("1 message found.")).isVisible();
  }

  @Test
  void aMessagesPageShowsItsTrace() throws Exception {
    String trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    String headers = "{\"traceparent\":\"00-" + trace + "-00f067aa0ba902b7-01\"}";
    String topic = topic();
    String target = "/pub?topic=" + topic + "&ext=" + URLEncoder.encode(headers, UTF_8);
    String id = BROKER.http().post(target, "order").header("Herald-Message-Id").orElseThrow();

    Page page = open("messages/" + topic + "/" + id);
    assertThat(page.getByText(trace, new Page.GetByTextOptions().setExact(true))).isVisible();

    BROKER.http().post("/channel/create?topic=" + topic + "&channel=ch");
    button(page, "Publish again").click();
    page.getByRole(AriaRole.DIALOG)
        .getByText("Publish", new Locator.GetByTextOptions().setExact(true))
        .click();
    assertThat(page.getByText("The message was published again.")).isVisible();
    String both = BROKER.http().get("/channel/peek?topic=" + topic + "&channel=ch").text();
    assertThat(both.split(trace + ".{1,99}\"body\":\"order\"", -1)).hasSize(3);
  }

  @Test
  void theGraphTimeRangeIsInTheUrl() throws Exception {
    Page page = open("topics/" + finished(1));
    link(page, "two weeks").click();
    assertThat(page).hasURL(java.util.regex.Pattern.compile(".*span=weeks"));
    page.reload();
    assertThat(link(page, "two weeks")).hasAttribute("aria-current", "true");
    assertThat(page.getByText("Published").first()).isVisible();
  }

  @Test
  void graphsFollowDarkModeAndSelectTheReplayTime() throws Exception {
    String topic = finished(1);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=other");
    Page page = open("topics/" + topic + "/ch");
    Locator graph = page.locator(".chart canvas").first();
    graph.waitFor();
    Object light = graph.evaluate("canvas => canvas.toDataURL()");
    page.emulateMedia(new Page.EmulateMediaOptions().setColorScheme(ColorScheme.DARK));
    Object dark =
        graph.evaluate(
            "canvas => new Promise(drawn => requestAnimationFrame(() =>"
                + " requestAnimationFrame(() => drawn(canvas.toDataURL()))))");
    assertThat(dark).isNotEqualTo(light);

    page.keyboard().press("/");
    page.keyboard().type(topic + "/other");
    page.locator("dialog").getByText(topic + "/other").waitFor();
    page.keyboard().press("Enter");
    assertThat(page).hasTitle(topic + "/other – Herald");
    Locator area = page.locator(".chart .u-over").first();
    area.click(new Locator.ClickOptions().setPosition(30, 30)); // near the left edge
    String chosen = page.getByLabel("Replay from").inputValue();
    LocalDateTime now = LocalDateTime.now(ZoneId.systemDefault());
    assertThat(LocalDateTime.parse(chosen))
        .as("the graph of a young node shows at least two minutes, but not the whole hour")
        .isBetween(now.minusMinutes(45), now.minusMinutes(1));
    area.hover();
    assertThat(page.locator("figcaption .at").first()).containsText(":");
  }

  @Test
  void deletingATopicRequiresTypingItsName() throws Exception {
    String topic = finished(1);

    Page page = open("topics/" + topic);
    button(page, "Delete").click();
    Locator dialog = page.getByRole(AriaRole.DIALOG);
    Locator sure = dialog.locator("button.go");
    dialog.locator("input").fill("another");
    assertThat(sure).isDisabled();
    dialog.locator("input").fill(topic);
    sure.click();

    Await.until("the topic is gone", () -> BROKER.http().topicStats(topic).isMissingNode());
    assertThat(page).hasURL(java.util.regex.Pattern.compile(".*/topics")); // not the previous page
  }

  @Test
  void irreversibleActionsRequireConfirmation() throws Exception {
    String topic = finished(1);
    BROKER.http().post("/pub?topic=" + topic, "unfinished");

    Page page = open("topics/" + topic + "?tab=settings");
    page.getByLabel("ttl").fill("1ms");
    page.keyboard().press("Enter");
    Locator confirmation = page.getByRole(AriaRole.DIALOG);
    assertThat(confirmation).containsText("This would discard 1 unfinished message because of ttl");
    button(page, "Cancel").click();
    assertThat(page.getByLabel("ttl")).hasValue("");
    button(page, "Empty").click();
    assertThat(confirmation).containsText("This can be undone for 72h by seeking each channel");
    button(page, "Cancel").click();
    page.getByLabel("ttl").fill("1ms");
    page.keyboard().press("Enter");
    confirmation.locator("input").fill(topic);
    confirmation.locator("button.go").click();
    assertThat(page.getByText("ttl was saved.")).isVisible();

    Page channel = open("topics/" + topic + "/ch");
    button(channel, "Delete").click();
    assertThat(channel.getByRole(AriaRole.DIALOG)).containsText("configuring the channel again");

    HttpProbe console = new HttpProbe(BROKER.process().console());
    Page node = open("nodes/" + console.get("/view/me").json().path("node").asText());
    node.locator("tr", new Page.LocatorOptions().setHasText(topic))
        .getByRole(AriaRole.BUTTON)
        .click();
    assertThat(node.getByRole(AriaRole.DIALOG)).containsText("Hide " + topic);
    button(node, "Cancel").click();
    assertThat(node.getByRole(AriaRole.DIALOG)).hasCount(0);
    assertThat(BROKER.lookup().get("/lookup?topic=" + topic).json().path("producers")).hasSize(1);
  }

  /** Statistics refresh every two seconds, which used to clear the error. */
  @Test
  void theErrorOfARejectedChangeStaysOnThePage() throws Exception {
    String topic = finished(1);

    Page page = open("topics/" + topic + "/ch?tab=settings");
    page.getByLabel("max-attempts").fill("many");
    double top = page.locator("h1").boundingBox().y;
    page.keyboard().press("Enter");
    Locator rejection = page.getByText("max-attempts: must be a whole number");
    assertThat(rejection).isVisible();
    assertThat(page.locator("h1").boundingBox().y).as("nothing moves").isEqualTo(top);
    BROKER.http().post("/mpub?topic=" + topic, "x\n".repeat(4_321));
    assertThat(page.getByText("4,321").first()).isVisible();
    assertThat(rejection).isVisible();
    BROKER.http().post("/topic/delete?topic=" + topic);
    assertThat(page.getByText("there is no such topic")).isVisible();
    assertThat(page.getByText("4,321")).hasCount(0);
  }

  @Test
  void keyboardNavigationWorksAndKeepsFocus() throws Exception {
    String topic = finished(1);

    Page page = open("topics/" + topic);
    Locator message = page.getByText("{\"order\":{\"id\":0}}");
    message.waitFor();
    for (int i = 0;
        i < 30 && !(boolean) message.evaluate("m => m === document.activeElement");
        i++) {
      page.keyboard().press("Tab");
    }
    BROKER.http().post("/pub?topic=" + topic, "newer");
    page.getByText("newer").waitFor();
    page.keyboard().press("Enter");

    assertThat(page.locator("pre.body")).containsText("\"id\": 0");
    assertThat(button(page, "Close")).isFocused();
  }

  @Test
  void aMessageIdCanBeSearchedFromAnyPage() throws Exception {
    String topic = topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    for (int i = 0; i < 21; i++) {
      BROKER.http().post("/channel/create?topic=" + topic + "&channel=needle" + i);
    }
    String id;
    try (NsqConnection client = BROKER.connect()) {
      client.sub(topic, "ch");
      client.rdy(1);
      client.pub(topic, "look for me");
      id = client.delivery().id();
    }

    var console = new HttpProbe(BROKER.process().console());
    Await.until( // the console caches statistics, and the search box asks only once
        "the console lists all channels",
        () -> console.get("/view/find?q=needle").json().path("total").asInt() == 21);

    Page page = open("audit");
    JsonNode names = console.get("/view/me").json().path("names");
    page.keyboard().press("/");
    page.keyboard().type(names.iterator().next().asText());
    assertThat(page.getByText(" at 127.0.0.1:")).isVisible();
    Locator field = page.getByLabel("Find", new Page.GetByLabelOptions().setExact(true));
    field.fill("needle");
    assertThat(page.getByText("20 of 21")).isVisible();
    button(page, "Show more").click();
    assertThat(page.locator("dialog a")).hasCount(21);
    field.clear();
    page.keyboard().type(id);
    page.getByText(id + " in " + topic).click();

    assertThat(page.locator("pre.body")).hasText("look for me");
  }

  /** Clients control names and bodies, and must not be able to inject HTML. */
  @Test
  void untrustedMarkupIsEscaped() throws Exception {
    String markup = "<img src=x onerror=document.title='hacked'><script>alert(1)</script>";
    String topic = topic();
    try (NsqConnection client = BROKER.connect()) {
      client.identify(
          "{\"client_id\":\"%s\",\"user_agent\":\"%s\",\"hostname\":\"%s\"}"
              .formatted(markup, markup, markup));
      client.sub(topic, "ch");
      client.pub(topic, markup);

      Page page = open("topics/" + topic);
      page.getByText("<img src=x").click();
      assertThat(page.locator("pre.body")).hasText(markup);
      page.navigate(page.url() + "/ch");
      assertThat(page.locator("td.name").first()).containsText("<img src=x");
      assertThat(page.locator("main img, main script")).hasCount(0);
      assertThat(page).hasTitle(topic + "/ch – Herald");
      page.navigate(page.url().replace("/ch", "?tab=publishers"));
      assertThat(page.getByText("Busiest in the last 20 seconds")).isVisible();
      assertThat(page.locator("tbody tr").last()).containsText("127.0.0.1:");
      assertThat(page.locator("tbody tr").last()).containsText("<img src=x");
      assertThat(page.locator("main img, main script")).hasCount(0);
    }
    assertThat(browser.complaints()).isEmpty();
  }

  @Test
  void aGuestSeesMessagesOnlyAfterItHasLoggedInWithTheAdminToken() throws Exception {
    String topic = finished(1);
    Page page = open("");
    page.setExtraHTTPHeaders(Map.of("X-Forwarded-For", "192.0.2.1"));
    page.navigate(page.url() + "topics/" + topic + "?tab=search");
    assertThat(page.getByText("it needs the admin token")).isVisible();
    assertThat(button(page, "Pause").first()).isVisible();

    button(page, "Log in").last().click();
    Path file = Path.of(page.locator("main code").first().innerText().replaceFirst("cat ", ""));
    page.getByPlaceholder("Token").fill(Files.readString(file).strip());
    button(page, "Log in").click();
    assertThat(button(page, "Log out")).isVisible();
    page.navigate(page.url().replace("?tab=search", ""));
    assertThat(page.getByText("\"order\"").first()).isVisible();
    assertThat(browser.complaints()).isEmpty();
  }

  @Test
  void aReaderLogsInAndSeesNoWriteActions(@TempDir Path directory) throws Exception {
    String token = BearerToken.random();
    String limited = BearerToken.random();
    String publisher = BearerToken.random();
    Path callers = directory.resolve("callers");
    Files.writeString(
        callers,
        "guest %s read *\nteam %s read team.*\napp %s publish *\n"
            .formatted(Stream.of(token, limited, publisher).map(BearerToken::hashText).toArray()));
    LaunchOptions options =
        LaunchOptions.defaults()
            .withHerald("--auth", "token")
            .withHerald("--auth-file", callers.toString());
    try (BrokerProcess node = BrokerProcess.start(options)) {
      Page page = browser.open(node.console(), "");
      page.getByPlaceholder("Token").fill("wrong");
      button(page, "Log in").click();
      assertThat(page.getByText("Unknown token.")).isVisible();
      button(page, "Log in").click();
      Await.until("both attempts are audited", () -> node.logged("POST /login").size() == 2);
      logIn(page, publisher);
      assertThat(page.locator("h1")).hasText("No access to the console");
      button(page, "Log out").click();
      logIn(page, token + " ");

      assertThat(page.getByText("guest")).isVisible();
      assertThat(page.getByText("producers connect to port"))
          .containsText(
              "port %d, and consumers look up topics on port %d"
                  .formatted(node.tcp().getPort(), node.lookupHttp().getPort()));
      try (NsqConnection client = NsqConnection.open(node.tcp())) {
        client.auth(publisher);
        client.pub("secrets", "x");
      }
      page.getByText("All 1 topic").click();
      link(page, "secrets").click();
      assertThat(page.getByText("Published").first()).isVisible();
      assertThat(button(page, "Delete")).hasCount(0);
      Object rejection =
          page.evaluate(
              "fetch('do/topic/delete?topic=secrets', {method: 'POST'}).then(answer =>"
                  + " answer.status)");
      assertThat(rejection).isEqualTo(403);

      HttpProbe team = new HttpProbe(node.console(), limited);
      String self = team.get("/view/me").json().path("node").asText();
      for (String view : List.of("overview", "topic?topic=secrets", "node?node=" + self, "audit")) {
        team.get("/view/" + view);
      }
      assertThat(node.logged("who=team")).as("open pages do not fill the audit log").isEmpty();
      expectNoPagesOfThePreviousUser(page, limited);

      node.kill9();
      assertThat(page.getByText("This node is not responding.")).containsText("Showing data from");
      button(page, "Log out").click();
      assertThat(page.getByText("You are still logged in.")).isVisible();
    }
  }

  private static void logIn(Page page, String token) {
    page.getByPlaceholder("Token").fill(token);
    button(page, "Log in").click();
  }

  /** Ends the session behind the page's back, and returns to a topic that the next user lacks. */
  private static void expectNoPagesOfThePreviousUser(Page page, String nextToken) {
    assertThat(page.locator("a.short")).hasText("x");
    link(page, "Topics").click();
    page.evaluate("fetch('logout', {method: 'POST'})");
    logIn(page, nextToken);
    assertThat(page.locator("header.top")).containsText("team");
    Object drawn =
        page.evaluate(
            """
            () => new Promise(resolve => {
              addEventListener('popstate', () => resolve(document.querySelector('main').innerText));
              history.back();
            })
            """);
    assertThat(drawn.toString()).contains("secrets").doesNotContain("Published");
    link(page, "Herald").click();
    assertThat(page.locator("h1")).hasText("No topics");
  }

  @Test
  void aCrossSitePageCannotPublishReceiveOrFinish() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?channel=c&topic=" + topic);
    BROKER.http().post("/pub?topic=" + topic, "ours");
    HttpServer site = HttpServer.create(new InetSocketAddress("localhost", 0), 0);
    site.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          exchange.getResponseBody().write("<!doctype html><title>x</title>".getBytes(UTF_8));
          exchange.close();
        });
    site.start();
    try {
      Page page =
          browser.open(
              InetSocketAddress.createUnresolved("localhost", site.getAddress().getPort()), "");
      String api = "http://127.0.0.1:" + BROKER.process().http().getPort();
      String query = "?wait=1s&channel=c&topic=" + topic;
      page.evaluate(
          """
          async urls => {
            for (const url of urls) await fetch(url, {method: 'POST', mode: 'no-cors', body: 'theirs'});
          }
          """,
          List.of(
              api + "/channel/receive" + query,
              api + "/channel/empty" + query,
              api + "/topic/delete" + query,
              api + "/pub?topic=" + topic));
    } finally {
      site.stop(0);
    }
    JsonNode channel = BROKER.http().channelStats(topic, "c");
    assertThat(channel.path("in_flight_count").asInt()).isZero();
    assertThat(channel.path("depth").asInt()).as("only ours").isEqualTo(1);
  }
}
