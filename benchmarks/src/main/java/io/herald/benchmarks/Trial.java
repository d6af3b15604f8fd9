package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.benchmarks.ChannelConsumers.Failure;
import io.herald.benchmarks.LoadGenerator.Publishing;
import io.herald.benchmarks.Tasks.Work;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/**
 * One size of a {@link Feature}, on a new topic with the channel {@code c}. Its messages are the
 * {@link JsonLines} from 0 to {@code count - 1}.
 */
final class Trial {
  static final Publishing PIPELINED = new Publishing(1, 1, 2000);
  static final Publishing BATCHED = new Publishing(1, 100, 16);
  static final Failure DEAD = new Failure(n -> "0 dead=order+" + n + "+not+found", true);
  static final JsonLines LINES = JsonLines.SMALL;
  static final int READY = 2500;

  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final WebClient HTTP =
      new WebClient(WebClient.Servers.DIRECT, null, null, TIMEOUT, Runnable::run);
  private static final AtomicLong TOPICS = new AtomicLong();

  final long count;
  final Target node;
  final String topic = "t" + TOPICS.incrementAndGet();

  private final LocalSite site;
  private final List<String> topics = new ArrayList<>(List.of(topic));
  private double micros;

  private Trial(LocalSite site, long count) {
    this.site = site;
    this.node = site.nodes.get(0);
    this.count = count;
  }

  /** Runs a case, and returns its CPU microseconds per message. */
  static double micros(LocalSite site, Feature feature, long count) throws Exception {
    Trial trial = new Trial(site, count);
    try {
      trial.create(trial.topic);
      feature.load().run(trial);
    } finally {
      Tasks.forEach(trial.topics, Tasks.REQUESTS, trial.node::deleteTopic);
    }
    require(trial.micros > 0, "nothing was measured");
    return trial.micros;
  }

  static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalStateException(problem);
    }
  }

  static void expect(long actual, long wanted, String what) {
    require(actual == wanted, "%d %s instead of %d".formatted(actual, what, wanted));
  }

  /** Measures the nodes and any commands, but not this process. */
  void measure(Work work) throws Exception {
    measure(count, work);
  }

  /** For work that handles another number of messages than {@link #count}. */
  void measure(long messages, Work work) throws Exception {
    measure(messages, Stream.empty(), work);
  }

  /** Measures this process too, for work that uses the Java client. */
  void measureWithClient(Work work) throws Exception {
    measure(count, Stream.of(ProcessHandle.current().pid()), work);
  }

  private void measure(long messages, Stream<Long> others, Work work) throws Exception {
    Stream<Long> nodes = site.nodes.stream().flatMap(each -> each.pid().stream());
    CpuMeter meter = new CpuMeter(Stream.concat(nodes, others).toList());
    work.run();
    micros = meter.nanos() / 1e3 / messages;
  }

  /** A file that is deleted at the end of the run at the latest. */
  Path file(String name) {
    return site.directory.resolve(name);
  }

  String server() {
    return LocalSite.address(node);
  }

  /** The parameter that makes a request cover all nodes; empty if there is only one. */
  String ofAllNodes() {
    return site.nodes.size() > 1 ? "&cluster=true" : "";
  }

  /** The name of another topic, which is deleted afterward. */
  String otherTopic(String suffix) {
    topics.add(topic + suffix);
    return topic + suffix;
  }

  void create(String name) throws Exception {
    site.createTopic(name, "");
  }

  /** Applies a topic declaration, in JSON with single quotes. */
  void declare(String json) throws Exception {
    byte[] body = json.replace('\'', '"').getBytes(UTF_8);
    send(request("/topic/apply?topic=" + topic).post("application/json", body));
  }

  WebRequest request(String target) {
    return new WebRequest("http://" + server() + target, TIMEOUT);
  }

  byte[] send(WebRequest request) throws Exception {
    WebResponse response = HTTP.send(request).get();
    if (response.status != 200) {
      throw new IOException(response.uri + ": " + new String(response.body, UTF_8));
    }
    return response.body;
  }

  /** Queries the topic; {@code more} is empty, or parameters that each begin with an ampersand. */
  JsonNode get(String path, String more) throws Exception {
    return JSON.readTree(send(request(path + "?topic=" + topic + more)));
  }

  JsonNode post(String path, String more, String body) throws Exception {
    WebRequest request = request(path + "?topic=" + topic + more);
    return JSON.readTree(send(request.post("text/plain", body.getBytes(UTF_8))));
  }

  /** Publishes all messages with commands that have the text of {@code options} after the topic. */
  void publish(Publishing how, LongFunction<String> options) throws IOException {
    LoadLoop.serve(List.of(publisher(how.batch() == 1 ? "PUB" : "MPUB", how, options, messages())));
  }

  LoadPublisher publisher(
      String verb, Publishing how, LongFunction<String> options, NumberedMessages messages)
      throws IOException {
    String start = verb + " " + topic;
    LongFunction<byte[]> line = n -> (start + options.apply(n) + "\n").getBytes(US_ASCII);
    return new LoadPublisher(node, line, messages, how, new Histogram(1));
  }

  NumberedMessages messages() {
    return new NumberedMessages(count, LINES);
  }

  /** Publishes all messages quickly. */
  void fill() throws IOException {
    publish(BATCHED, n -> "");
  }

  ChannelConsumers consumers() {
    return consumers(topic, new Receipts(count, false));
  }

  ChannelConsumers consumers(String ofTopic, Receipts receipts) {
    return new ChannelConsumers(ofTopic, "c", receipts, LINES);
  }

  /** Consumes all messages, and fails unless each arrives exactly once. */
  void consume() throws IOException {
    consume(consumers(), READY);
  }

  void consume(ChannelConsumers consumers, int ready, LoadConnection... publishers)
      throws IOException {
    consumers.connect(node, 1, ready).consumeAll(publishers);
  }

  /** Makes dead letters of all waiting messages, and returns when they are stored. */
  void deadLetterAll() throws Exception {
    consume(consumers().failing(DEAD), READY);
    awaitDeadLetters();
  }

  void awaitDeadLetters() throws Exception {
    String letters = otherTopic(".c.dead");
    site.await("the dead letters", TIMEOUT, () -> published(letters) == count && unfinished() == 0);
  }

  /** Waits until the channel has no unfinished messages, or the process has ended. */
  void awaitEmpty(Process consumer) throws Exception {
    site.await("an empty channel", TIMEOUT, () -> !consumer.isAlive() || unfinished() == 0);
    expect(unfinished(), 0, "unfinished messages");
  }

  void awaitEmpty() throws Exception {
    site.await("an empty channel", TIMEOUT, () -> unfinished() == 0);
  }

  long published(String name) throws Exception {
    return node.stats(name).at("/topics/0/message_count").asLong();
  }

  long unfinished() throws Exception {
    JsonNode channel = node.stats(topic).at("/topics/0/channels/0");
    return channel.required("depth").asLong()
        + channel.required("in_flight_count").asLong()
        + channel.required("deferred_count").asLong();
  }

  /** The state in the channel of the oldest message with a partition key. */
  String stateOfFirst(String key) throws Exception {
    String id = get("/message/search", "&limit=1&key=" + key).at("/messages/0/id").asText();
    return get("/message/trace", "&id=" + id).at("/channels/0/state").asText();
  }

  /** Sets a reminder with the key {@code kN} for each message. */
  void setReminders() throws IOException {
    String at = " at=" + tomorrowMillis();
    publish(PIPELINED, n -> " key=k" + n + at);
  }

  static long tomorrowMillis() {
    return System.currentTimeMillis() + Duration.ofDays(1).toMillis();
  }

  /** Fails unless all reminders were stored, and the first and the last one have this state. */
  void expectReminders(String state) throws Exception {
    require(published(topic) >= count, "some reminders are missing");
    for (String key : List.of("k0", "k" + (count - 1))) {
      String actual = stateOfFirst(key);
      require(actual.equals(state), "reminder %s is %s, not %s".formatted(key, actual, state));
    }
  }
}
