package io.herald.multijvm.operations;

import static com.microsoft.playwright.assertions.PlaywrightAssertions.assertThat;
import static io.herald.multijvm.operations.ConsoleLocators.button;
import static io.herald.multijvm.operations.ConsoleLocators.field;
import static io.herald.multijvm.operations.ConsoleLocators.link;
import static io.herald.multijvm.operations.ConsoleLocators.statistic;
import static io.herald.multijvm.operations.ConsoleLocators.submit;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.microsoft.playwright.Locator;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.Route;
import com.microsoft.playwright.Route.FulfillOptions;
import io.herald.multijvm.harness.Browser;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Uses the console's forms and lists in a real browser, and checks their effect over HTTP. */
@HeraldOnly("has no console")
@Tag("long")
class ConsoleControlsTest {
  private static final String LOST_NODE =
      """
      {"nodes": [], "problems": [], "alerts": [], "store_nodes": [], "groups": [], "members": [
        {"name": "two", "address": "b:1", "http_address": "b:2", "status": "lost"}]}
      """;

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static Browser browser;

  private final String topic = "controls-" + BROKER.topic() + "-z";
  private final String channel = "?topic=" + topic + "&channel=ch";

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

  @BeforeEach
  void createChannel() throws Exception {
    post("/topic/create?topic=" + topic, "");
    post("/channel/create" + channel, "");
  }

  @AfterEach
  void deleteTopic() throws Exception {
    post("/topic/delete?topic=" + topic, "");
    assertThat(browser.complaints()).isEmpty();
  }

  private static void post(String target, String body) throws Exception {
    HttpProbe.Response response = BROKER.http().post(target, body);
    assertThat(response.status()).as("%s: %s", target, response.text()).isEqualTo(200);
  }

  private static JsonNode get(String target) throws Exception {
    return BROKER.http().get(target).json();
  }

  private static Page open(String path) {
    return browser.open(BROKER.process().console(), path);
  }

  /** The bodies that wait in a channel of the topic. */
  private List<String> waiting(String name) throws Exception {
    return get("/channel/peek?limit=200&topic=" + topic + "&channel=" + name)
        .findValuesAsText("body");
  }

  private void awaitWaiting(String name, String... bodies) throws Exception {
    Await.until(
        name + " has " + List.of(bodies),
        () -> waiting(name).stream().sorted().toList(),
        List.of(bodies)::equals);
  }

  /** Publishes messages and finishes them in the channel. */
  private void finish(String... bodies) throws Exception {
    post("/mpub?topic=" + topic, String.join("\n", bodies));
    for (int left = bodies.length; left > 0; ) {
      List<String> receipts =
          BROKER.http().post("/channel/receive" + channel).json().findValuesAsText("receipt");
      post("/channel/finish" + channel, String.join(" ", receipts));
      left -= receipts.size();
    }
  }

  private JsonNode setting(String name) throws Exception {
    return get("/channel/config" + channel)
        .path("settings")
        .valueStream()
        .filter(each -> each.path("name").asText().equals(name))
        .findFirst()
        .orElseThrow();
  }

  /** The value for a time input. */
  private static String local(Instant time) {
    return LocalDateTime.ofInstant(time.truncatedTo(ChronoUnit.SECONDS), ZoneId.systemDefault())
        .toString();
  }

  private static void confirm(Page page, String name) {
    page.getByLabel("to confirm").fill(name);
    submit(page).click();
  }

  /** Replaces a view with one result, whether it is streamed or requested once. */
  private static void simulate(Page page, String view, String json) {
    String event = "event: answer\ndata: " + json.replace("\n", "") + "\n\n";
    page.route(
        url -> url.contains("/view/" + view),
        route ->
            route.fulfill(
                route.request().resourceType().equals("eventsource")
                    ? new FulfillOptions().setContentType("text/event-stream").setBody(event)
                    : new FulfillOptions().setBody(json)));
  }

  @Test
  void settingsAreSetAndUnset() throws Exception {
    Page page = open("topics/" + topic + "/ch?tab=settings");
    var values = Map.of("dead-letter-topic", "failed", "retry-delay", "5s", "rate-limit", "30/m");
    for (var each : values.entrySet()) {
      String name = each.getKey();
      field(page, name).fill(each.getValue() + " ");
      page.keyboard().press("Enter");
      assertThat(page.getByText(name + " was saved.")).isVisible();
      assertThat(setting(name).path("value").asText()).isEqualTo(each.getValue());
      assertThat(field(page, name)).hasValue(each.getValue());

      field(page, name).clear();
      page.keyboard().press("Enter");
      assertThat(page.getByText(name + " was unset.")).isVisible();
      assertThat(setting(name).path("value").isNull()).isTrue();
    }
  }

  @Test
  void theButtonsAppearAlthoughRequestsFailWhileThePageLoads() {
    Page page = open("topics/" + topic);
    for (String lost : List.of("**/static/parts.js", "**/view/me")) {
      page.route(lost, Route::abort, new Page.RouteOptions().setTimes(1));
    }
    page.reload();
    assertThat(button(page, "Create channel")).isVisible();
  }

  @Test
  void aDoubleClickActsOnceHoweverFastTheNodeIs() throws Exception {
    finish("a", "b");
    Page page = open("topics/" + topic + "/ch?tab=replay");
    button(page, "Preview").click();
    assertThat(page.getByText("This redelivers 2 messages")).isVisible();
    List<Route> held = new CopyOnWriteArrayList<>();
    page.route(url -> url.contains("/do/channel/seek"), held::add);
    button(page, "Replay").dblclick();
    page.keyboard().press("Enter");
    assertThat(page.getByText("Waiting for the nodes…")).isVisible();
    page.waitForCondition(() -> !held.isEmpty());
    held.get(0).resume();
    assertThat(page.getByText("2 messages will be redelivered.")).isVisible();
    assertThat(held).hasSize(1);
    awaitWaiting("ch", "a", "b");

    button(page, "Pause").click();
    button(page, "Unpause").dispatchEvent("click", Map.of("detail", 2));
    assertThat(page.locator("[aria-busy]")).hasCount(0);
    assertThat(button(page, "Unpause")).isVisible();
    assertThat(BROKER.http().channelStats(topic, "ch").path("paused").asBoolean()).isTrue();
  }

  @Test
  void undoRestoresExactlyTheEmptiedMessagesOfEachPartition() throws Exception {
    post("/topic/partition/expand?partition_num=2&topic=" + topic, "");
    finish("finished");
    post("/pub?partition=0&topic=" + topic, "a");
    post("/pub?partition=1&topic=" + topic, "b");
    Page page = open("topics/" + topic + "/ch");
    button(page, "Empty").click();
    confirm(page, "ch");
    assertThat(page.getByText("Channel ch was emptied on")).isVisible();
    awaitWaiting("ch");

    page.reload();
    button(page, "Undo").click();
    assertThat(page.locator("dialog")).containsText("This redelivers 2 messages");
    submit(page).click();
    assertThat(button(page, "Undo")).hasCount(0);
    awaitWaiting("ch", "a", "b");

    button(page, "Delete").click();
    confirm(page, "ch");
    button(page, "Undo").click();
    submit(page).click();
    assertThat(page.getByText("Channel ch was created.")).isVisible();
    awaitWaiting("ch", "a", "b");

    link(page, "ch").waitFor();
    button(page, "Empty").click();
    page.getByLabel("Also drop").check();
    confirm(page, topic);
    button(page, "Undo").click();
    awaitWaiting("ch");
    submit(page).click();
    awaitWaiting("ch", "a", "b");
  }

  @Test
  void anUndoNeverMovesAChannelForward() throws Exception {
    finish("a");
    post("/pub?topic=" + topic, "b");
    Page page = open("topics/" + topic + "/ch");
    button(page, "Empty").click();
    confirm(page, "ch");
    button(page, "Undo").waitFor();
    post("/channel/seek" + channel + "&to=beginning", "");

    button(page, "Undo").click();

    assertThat(page.getByText("There is nothing to undo")).isVisible();
    awaitWaiting("ch", "a", "b");
  }

  @Test
  void aListThatIsOpenedPastItsEndShowsItsLastPage() {
    assertThat(link(open("topics?offset=500&filter=" + topic), topic)).isVisible();
  }

  @Test
  void creatingWhatExistsChangesNothing() throws Exception {
    Page page = open("topics");
    button(page, "Create topic").click();
    page.getByLabel("Name").fill(topic + " ");
    submit(page).click();
    assertThat(page.locator("dialog .error")).containsText("Topic " + topic + " already exists.");

    page.navigate(page.url() + "/" + topic);
    button(page, "Create channel").click();
    page.getByLabel("Name").fill("ch");
    page.getByLabel("Order by").fill("key");
    submit(page).click();
    assertThat(page.locator("dialog .error")).containsText("Channel ch already exists.");
    assertThat(setting("order-by").path("value").isNull()).isTrue();

    page.getByLabel("Name").fill("new");
    page.getByLabel("Order by").fill("bogus");
    submit(page).click();
    assertThat(page.locator("dialog .error")).containsText("its order was not set");
    page.getByLabel("Order by").fill("key");
    page.getByLabel("Start from").selectOption("beginning");
    submit(page).click();
    assertThat(page.locator("dialog .error")).containsText("with the other start");
    page.getByLabel("Start from").selectOption("");
    submit(page).click();
    assertThat(page.getByText("Channel new was created.")).isVisible();
    assertThat(BROKER.http().channelStats(topic, "new").path("order_by").asText()).isEqualTo("key");
  }

  @Test
  void aRejectedPublishKeepsItsTextAndRemindersAreReplacedAndCanceled() throws Exception {
    Instant due = Instant.now().plusSeconds(600).truncatedTo(ChronoUnit.SECONDS);
    Page page = open("topics/" + topic);
    button(page, "Publish").click();
    page.getByLabel("Body").fill("later");
    page.getByLabel("or at").fill(local(due));
    page.getByLabel("Deliver after").fill("5");
    submit(page).click();
    assertThat(page.locator("dialog .error")).not().isEmpty();
    assertThat(page.getByLabel("Body")).hasValue("later");
    page.getByLabel("Deliver after").fill("0");
    submit(page).click();
    assertThat(page.getByText("It is due on")).isVisible();
    String deferred = "/channel/peek" + channel + "&state=deferred";
    JsonNode listed =
        Await.until("it is deferred", () -> get(deferred), it -> it.path("total").asInt() == 1);
    assertThat(Instant.parse(listed.at("/messages/0/deferred_until").asText()))
        .isBetween(due.minusSeconds(1), due.plusSeconds(1));

    post("/topic/pause?topic=" + topic, ""); // the reminders are due, but cannot be delivered
    post("/pub?at=1700000000000&key=moved&topic=" + topic, "replaced");
    post("/pub?at=1700000000000&key=dropped&topic=" + topic, "canceled");
    button(page, "Cancel by key").click();
    field(page, "Key").fill("dropped");
    submit(page).click();
    button(page, "Publish").click();
    page.getByLabel("Body").fill("replacement");
    page.getByLabel("Key (optional").fill("moved");
    page.getByLabel("Replace").check();
    submit(page).click();
    assertThat(page.getByText("The message was published.")).isVisible();
    post("/topic/unpause?topic=" + topic, "");
    assertThat(BROKER.http().post("/channel/receive" + channel).json().findValuesAsText("body"))
        .containsExactly("replacement");
  }

  @Test
  void aScheduleIsAddedEditedRunAndDeleted() throws Exception {
    Page page = open("topics/" + topic + "?tab=schedules");
    button(page, "Add schedule").click();
    page.getByLabel("Name").fill("yearly");
    page.getByLabel("Cron expression").fill("61 2 1 7 *");
    page.getByLabel("Time zone").fill("Asia/Tokyo");
    page.getByLabel("Body").fill("report");
    submit(page).click();
    assertThat(page.locator("dialog .error")).containsText("cron");
    page.getByLabel("Cron expression").fill("30 2 1 7 *");
    submit(page).click();
    assertThat(page.getByLabel("Schedules")).containsText("02:30:00 GMT+9");

    post("/topic/schedule?name=yearly&cron=30+2+1+7+*&zone=Asia/Tokyo&topic=" + topic, "x\r\ny");
    assertThat(page.getByLabel("Schedules")).containsText("x y");
    button(page, "Edit").click();
    submit(page).click();
    assertThat(page.locator("dialog")).hasCount(0);
    assertThat(get("/topic/schedule?topic=" + topic).findValuesAsText("body"))
        .containsExactly("x\r\ny");

    button(page, "Edit").click();
    page.getByLabel("Body").fill("new report");
    submit(page).click();
    assertThat(page.getByLabel("Schedules")).containsText("new report");
    JsonNode stored = get("/topic/schedule?topic=" + topic).at("/schedules/0");
    assertThat(stored.path("next_at").asText()).endsWith("-06-30T17:30:00Z");

    button(page, "Run now").click();
    submit(page).click();
    awaitWaiting("ch", "new report");
    button(page, "Delete").last().click();
    submit(page).click();
    assertThat(page.getByText("No schedules.")).isVisible();
    assertThat(get("/topic/schedule?topic=" + topic).path("schedules")).isEmpty();
  }

  @Test
  void aReplayWithAFilterAndAnEndCopiesOnlyTheMatches() throws Exception {
    finish("broken 1", "fine", "broken 2");
    post("/channel/create?channel=other&topic=" + topic, "");
    JsonNode stored = get("/message/search?topic=" + topic);
    Instant published = Instant.parse(stored.at("/messages/2/published_at").asText());
    Page page = open("topics/" + topic + "/ch?tab=replay");
    page.getByLabel("Text in the body").fill("broken ");
    page.getByLabel("until").fill(local(published.minusSeconds(60)));
    button(page, "Preview").click();
    assertThat(page.getByText("There is nothing to replay")).isVisible();

    page.getByLabel("until").fill(local(published));
    button(page, "Preview").click();
    assertThat(page.getByText("This replays 2 messages"))
        .containsText(Pattern.compile("until .*\\d{4}, \\d\\d:\\d\\d:\\d\\d \\w+"));
    assertThat(waiting("ch")).as("nothing has happened yet").isEmpty();
    button(page, "Replay").click();
    assertThat(page.getByText("2 messages replayed to ch.")).isVisible();
    awaitWaiting("ch", "broken 1", "broken 2");
    assertThat(waiting("other")).isEmpty();
  }

  @Test
  void deadLettersAreSelectedAcrossPagesAndTheirOriginalIsPublishedAgain() throws Exception {
    List<String> ids = new ArrayList<>();
    try (NsqConnection client = BROKER.connect()) {
      for (int n = 0; n < 101; n++) {
        client.pub(topic, "letter " + n);
      }
      client.sub(topic, "ch");
      client.rdy(101);
      while (ids.size() < 101) {
        ids.add(client.delivery().id());
        client.send("REQ " + ids.get(ids.size() - 1) + " 0 dead=late\n");
      }
      Await.until(
          "the dead letters are stored",
          () -> BROKER.http().channelStats(topic, "ch").path("dead_lettered_count").asInt() == 101);
    }
    Page page = open("topics/" + topic + "/ch?tab=dead");
    page.getByLabel("Select message " + ids.get(0)).check();
    link(page, "Next").click();
    page.getByLabel("Select message " + ids.get(100)).check();
    button(page, "Redrive 2 selected").click();
    submit(page).click();
    awaitWaiting("ch", "letter 0", "letter 100");

    link(page, "First page").click();
    link(page, ids.get(1)).click();
    button(page, "Publish again").click();
    submit(page).click();
    awaitWaiting("ch", "letter 0", "letter 1", "letter 100");
  }

  @Test
  void aSearchIncludesItsLastSecondAndRejectsAReversedRange() throws Exception {
    post("/pub?topic=" + topic, "needle");
    JsonNode stored = get("/message/search?topic=" + topic);
    Instant published = Instant.parse(stored.at("/messages/0/published_at").asText());
    Page page = open("topics/" + topic + "?tab=search");
    page.getByLabel("Text in the body").fill("needle ");
    field(page, "to").fill(local(published));
    button(page, "Search").click();
    assertThat(page.getByText("1 message found.")).isVisible();

    field(page, "from").fill(local(published.plusSeconds(60)));
    button(page, "Search").click();
    assertThat(page.locator("main p.urgent")).containsText("from");
    assertThat(page.getByText("found.")).hasCount(0);
  }

  @Test
  void connectionsAreFilteredAndKeepTheirRowsUnderTheFocus() throws Exception {
    try (NsqConnection idle = BROKER.connect();
        NsqConnection busy = BROKER.connect()) {
      idle.identify("{\"client_id\":\"idle\"}");
      idle.sub(topic, "ch");
      busy.identify("{\"client_id\":\"busy\"}");
      busy.sub(topic, "other");
      Page page = open("connections");
      Locator rows = page.locator("tbody tr");
      page.getByLabel("Filter").fill(topic + "/ch ");
      assertThat(rows).hasText(new Pattern[] {Pattern.compile("idle")});
      page.getByLabel("Filter").fill(rows.locator("a[href^=nodes]").innerText());
      assertThat(rows.getByText(topic + "/other").first()).isAttached();
      link(page, "Connections").click();
      assertThat(page.getByLabel("Filter")).hasValue("");

      page.navigate(page.url() + "?topic=" + topic);
      assertThat(rows).hasCount(2);
      boolean isIdleFirst = rows.first().innerText().contains("idle");
      button(page, "Close").first().focus();
      (isIdleFirst ? busy : idle).pub(topic, "this client is now the busiest");
      assertThat(rows.last()).containsText("publishes to");
      page.keyboard().press("Enter");
      submit(page).click();
      assertThat(rows).hasCount(1);
      assertThat(get("/connections?topic=" + topic).findValuesAsText("client_id"))
          .contains(isIdleFirst ? "busy" : "idle")
          .doesNotContain(isIdleFirst ? "idle" : "busy");
    }
  }

  @Test
  void theRequestsOfAnHttpConsumerAreOneConsumer() throws Exception {
    post("/mpub?topic=" + topic, "a\nb\nc");
    for (int n = 0; n < 3; n++) {
      post("/channel/receive" + channel + "&max=1", "");
    }
    Page page = open("topics/" + topic + "/ch");
    assertThat(page.locator("tbody tr")).hasCount(1);
    JsonNode stats = BROKER.http().channelStats(topic, "ch");
    assertThat(stats.path("client_count").asInt()).isOne();
    assertThat(stats.at("/clients/0/in_flight_count").asInt()).isEqualTo(3);
  }

  /** The failures are simulated, because real nodes would take a minute to start and fail. */
  @Test
  void missingNumbersAreNotZeroAndALostNodeIsRemovedOnItsPage() throws Exception {
    var overview =
        (ObjectNode) new HttpProbe(BROKER.process().console()).get("/view/overview").json();
    overview.withObject("/totals").put("topics", 1).put("waiting", 0).put("deferred", 7);
    overview.withArray("problems").addObject().put("node", "b:2").put("message", "no quorum");
    Page page = open("audit");
    simulate(page, "overview", overview.toString());
    link(page, "Herald").click();
    assertThat(statistic(page, "Waiting")).hasText("–");
    assertThat(statistic(page, "Deferred")).hasText("≥ 7");

    simulate(page, "node?", "{\"problems\": []}");
    simulate(page, "nodes", LOST_NODE);
    page.route("**/do/**", route -> route.fulfill(new FulfillOptions().setBody("{}")));
    page.navigate(page.url() + "nodes/b%3A2");
    button(page, "Remove").click();
    assertThat(page.waitForRequest("**/do/**", () -> confirm(page, "two")).url())
        .endsWith("/do/cluster/remove?node=b%3A1");
  }
}
