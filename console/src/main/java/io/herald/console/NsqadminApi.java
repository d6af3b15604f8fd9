package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.Uri;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.stats.Count;
import io.herald.config.AddressRange;
import io.herald.config.Endpoint;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.console.NsqadminAnswers.Channel;
import io.herald.console.NsqadminAnswers.ChannelStats;
import io.herald.console.NsqadminAnswers.Counter;
import io.herald.console.NsqadminAnswers.Counters;
import io.herald.console.NsqadminAnswers.Done;
import io.herald.console.NsqadminAnswers.InactiveTopics;
import io.herald.console.NsqadminAnswers.ListedNode;
import io.herald.console.NsqadminAnswers.ListedTopic;
import io.herald.console.NsqadminAnswers.NodeList;
import io.herald.console.NsqadminAnswers.NodeTopics;
import io.herald.console.NsqadminAnswers.Topic;
import io.herald.console.NsqadminAnswers.TopicStats;
import io.herald.console.NsqadminAnswers.Topics;
import io.herald.console.Watch.Observation;
import io.herald.http.answer.Answer;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.route.QueryParameters;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The HTTP API of nsqadmin 1.3.0, for scripts: paths, fields and codes are the same.
 *
 * <pre>
 * GET    /api/topics[?inactive=true]   /api/topics/TOPIC[/CHANNEL]   /api/nodes[/NODE]
 *        /api/counter   /api/graphite
 * POST   /api/topics {topic, channel}  /api/topics/TOPIC[/CHANNEL] {action: pause|unpause|empty}
 * DELETE /api/topics/TOPIC[/CHANNEL]   /api/nodes/NODE {topic}
 * GET, PUT /config/OPTION
 * </pre>
 *
 * <p>If some nodes do not answer, the message is a warning; if none does, the status is 502.
 *
 * @param place has the settings of this node, and knows all others
 * @param configFrom the addresses that may read and change settings; empty = all
 */
record NsqadminApi(
    Nodes nodes,
    Nodes.Place place,
    Watch watch,
    Changes changes,
    AdminUsers users,
    Notifications notifications,
    Graphite graphite,
    String configFrom) {
  private static final Set<String> ACTIONS = Set.of("pause", "unpause", "empty");

  /** Heap for one channel in {@code /api/counter}, as objects and as JSON. */
  private static final long COUNTER_BYTES = 1024;

  private static final String UPSTREAM = "UPSTREAM_ERROR: ";
  private static final String LOOKUPDS = "nsqlookupd_http_addresses";

  /**
   * Answers a request with a record.
   *
   * @param path below {@code /api/}
   */
  CompletionStage<?> answer(Visitor visitor, String path, QueryParameters query, byte[] body) {
    String[] parts = path.replaceAll("/+$", "").split("/", -1);
    String first = parts.length > 1 ? Paths.decode(parts[1]) : "";
    String second = parts.length > 2 ? Paths.decode(parts[2]) : "";
    String method = visitor.request().method().value();
    boolean isRead = method.equals("GET") || method.equals("HEAD");
    String route = (isRead ? "GET " : method + " ") + parts[0] + "/*".repeat(parts.length - 1);
    if (isRead) {
      visitor.requireRead();
    } else {
      users.require(visitor.request());
    }
    return switch (route) {
      case "GET topics" -> completedFuture(topics(visitor, query));
      case "GET topics/*" -> topic(visitor, first);
      case "GET topics/*/*" -> channel(visitor, first, second);
      case "GET nodes" -> completedFuture(new NodeList(listed(visitor), warning(silentLookups())));
      case "GET nodes/*" -> node(visitor, first);
      case "GET counter" -> counters(visitor);
      case "GET graphite" -> {
        visitor.requireReadAll(); // the target can name any topic
        yield graphite.rate(query);
      }
      case "POST topics" -> create(visitor, read(visitor, body));
      case "POST topics/*", "POST topics/*/*" -> act(visitor, first, second, read(visitor, body));
      case "DELETE topics/*", "DELETE topics/*/*" -> delete(visitor, first, second);
      case "DELETE nodes/*" -> tombstone(visitor, first, read(visitor, body));
      default ->
          throw route.matches("\\w+ (topics(/\\*){0,2}|nodes(/\\*)?|counter|graphite)")
              ? new HttpError(405, "METHOD_NOT_ALLOWED")
              : new HttpError(404, "NOT_FOUND");
    };
  }

  private Record topics(Visitor visitor, QueryParameters query) {
    List<Problem> silentLookups = silentLookups();
    List<String> topics = place.directory().topics().stream().filter(visitor::maySee).toList();
    if (!query.find("inactive").orElse("").equals("true")) {
      return new Topics(NsqadminAnswers.orNull(topics), warning(silentLookups));
    }
    Map<String, List<String>> inactive = new TreeMap<>();
    topics.stream()
        .filter(topic -> nodes.holders(topic).isEmpty())
        .forEach(
            topic ->
                inactive.put(topic, NsqadminAnswers.orNull(place.directory().channels(topic))));
    return new InactiveTopics(inactive, warning(silentLookups));
  }

  /** The nsqlookupds that do not answer a console on its own; fails if it knows of no node. */
  private List<Problem> silentLookups() {
    List<Problem> problems =
        place.directory() instanceof Upstream upstream ? upstream.problems() : List.of();
    if (place.directory().nodes().isEmpty() && !problems.isEmpty()) {
      throw new HttpError(502, UPSTREAM + "no node answers" + list(": ", problems));
    }
    return problems;
  }

  /** The nodes that have a topic, by name; 502 for an unknown topic, as in nsqadmin. */
  private Set<String> known(String topic) {
    if (place.directory().lookup(topic).isEmpty()) {
      var unused = silentLookups(); // fails with the better reason if no nsqlookupd answers
      throw new HttpError(502, UPSTREAM + "TOPIC_NOT_FOUND");
    }
    return nodes.holders(topic);
  }

  private CompletionStage<Topic> topic(Visitor visitor, String topic) {
    requireSight(visitor, topic);
    String query = "&include_clients=false&topic=" + Paths.encode(topic);
    return stats(visitor, known(topic), query)
        .thenApply(all -> new Topic(TopicStats.sum(topic, all(all)), warning(all.problems())));
  }

  private CompletionStage<Channel> channel(Visitor visitor, String topic, String channel) {
    requireSight(visitor, topic);
    String query = "&topic=" + Paths.encode(topic) + "&channel=" + Paths.encode(channel);
    return stats(visitor, known(topic), query)
        .thenApply(
            all -> {
              List<ChannelStats> parts =
                  all(all).stream().flatMap(each -> each.channels().stream()).toList();
              return new Channel(
                  parts.isEmpty() ? null : ChannelStats.sum(parts), warning(all.problems()));
            });
  }

  private static void requireSight(Visitor visitor, String topic) {
    if (!visitor.maySee(topic)) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  /** What some nodes answer to {@code /stats}; fails if none does. */
  private CompletionStage<Gathered<List<TopicStats>>> stats(
      Visitor visitor, Set<String> names, String query) {
    Map<String, String> hosts =
        place.directory().nodes().stream()
            .map(LookupRegistry.NodeAnswer::producer)
            .collect(Collectors.toMap(Nodes::name, ProducerInfo::hostname, (one, same) -> one));
    List<Node> asked = nodes.all().stream().filter(node -> names.contains(node.name())).toList();
    return nodes
        .gather(
            asked,
            node ->
                nodes
                    .get(node, visitor, "/stats?format=json&include_mem=false" + query)
                    .thenApply(
                        stats ->
                            NsqadminAnswers.topics(
                                stats,
                                node.name(),
                                hosts.getOrDefault(node.name(), node.host()),
                                Instant.now().getEpochSecond())))
        .thenApply(NsqadminApi::orUpstreamError);
  }

  private static <A> Gathered<A> orUpstreamError(Gathered<A> gathered) {
    if (gathered.answers().isEmpty()) {
      throw new HttpError(502, UPSTREAM + "no node answers" + list(": ", gathered.problems()));
    }
    return gathered;
  }

  private static List<TopicStats> all(Gathered<List<TopicStats>> gathered) {
    return gathered.answers().values().stream().flatMap(List::stream).toList();
  }

  private static String warning(List<Problem> problems) {
    return list("WARNING: ", problems);
  }

  private static String list(String prefix, List<Problem> problems) {
    return problems.isEmpty()
        ? ""
        : problems.stream()
            .map(each -> each.node() + ": " + each.problem())
            .collect(Collectors.joining("; ", prefix, ""));
  }

  private List<ListedNode> listed(Visitor visitor) {
    var unused = silentLookups(); // fails if no nsqlookupd answers
    String self = lookupAddresses().stream().findFirst().orElse("");
    List<LookupRegistry.NodeAnswer> listed = place.directory().nodes();
    Version newest =
        listed.stream()
            .map(each -> version(each.producer().version()))
            .max(Comparator.naturalOrder())
            .orElseThrow(() -> new HttpError(502, UPSTREAM + "no node is registered"));
    return listed.stream()
        .map(
            node -> {
              ProducerInfo nsqd = node.producer();
              return new ListedNode(
                  List.of(self + "/" + nsqd.remoteAddress()),
                  nsqd.remoteAddress(),
                  nsqd.hostname(),
                  nsqd.broadcastAddress(),
                  nsqd.tcpPort(),
                  nsqd.httpPort(),
                  nsqd.version(),
                  NsqadminAnswers.orNull(
                      IntStream.range(0, node.topics().size())
                          .filter(i -> visitor.maySee(node.topics().get(i)))
                          .mapToObj(
                              i -> new ListedTopic(node.topics().get(i), node.tombstones().get(i)))
                          .toList()),
                  version(nsqd.version()).compareTo(newest) < 0);
            })
        .sorted(Comparator.comparing(ListedNode::hostname))
        .toList();
  }

  private static Version version(String text) {
    try {
      return Version.parse(text);
    } catch (IllegalArgumentException unknown) {
      return Version.parse("0");
    }
  }

  private CompletionStage<NodeTopics> node(Visitor visitor, String name) {
    visitor.requireReadAll();
    nodes.named(name);
    return stats(visitor, Set.of(name), "").thenApply(all -> NodeTopics.of(name, all(all)));
  }

  private CompletionStage<Counters> counters(Visitor visitor) {
    return watch
        .observe(visitor)
        .thenApply(NsqadminApi::orUpstreamError)
        .thenApply(all -> new Counters(counters(all, visitor), warning(all.problems())));
  }

  private static Map<String, Counter> counters(Gathered<Observation> all, Visitor visitor) {
    Map<String, Counter> counters = new TreeMap<>();
    for (Map.Entry<Node, Observation> seen : all.answers().entrySet()) {
      for (NodeFigures.TopicFigures topic : seen.getValue().now().topics()) {
        if (visitor.maySee(topic.topicName())) {
          visitor.memory().take(COUNTER_BYTES * topic.channels().size());
          for (NodeFigures.ChannelFigures channel : topic.channels()) {
            long messages = channel.counts().value(Count.MESSAGES);
            var counter =
                new Counter(
                    seen.getKey().name(), topic.topicName(), channel.channelName(), messages);
            counters.put(counter.key(), counter);
          }
        }
      }
    }
    return counters;
  }

  private static JsonNode read(Visitor visitor, byte[] body) {
    visitor.memory().take(AnswerMemory.treeBytes(body));
    try {
      JsonNode json = HeraldJson.MAPPER.readTree(body);
      if (json.isObject()) {
        return json;
      }
    } catch (IOException broken) {
      // refused below, like any other body that is no object
    }
    throw new HttpError(400, "INVALID_BODY");
  }

  /** Creates a topic on one node, and a channel on all nodes that have the topic. */
  private CompletionStage<Done> create(Visitor visitor, JsonNode body) {
    String topic = validTopic(body);
    String channel = body.path("channel").asText("");
    if (!channel.isEmpty() && !ChannelName.isValid(channel)) {
      throw new HttpError(400, "INVALID_CHANNEL");
    }
    CompletionStage<Done> created = change(visitor, "topic/create", topic, "");
    return channel.isEmpty()
        ? created
        : created.thenCompose(done -> change(visitor, "channel/create", topic, channel));
  }

  private static String validTopic(JsonNode body) {
    String topic = body.path("topic").asText("");
    if (!TopicName.isValid(topic)) {
      throw new HttpError(400, "INVALID_TOPIC");
    }
    return topic;
  }

  private CompletionStage<Done> act(Visitor visitor, String topic, String channel, JsonNode body) {
    String action = body.path("action").asText("");
    if (!ACTIONS.contains(action)) {
      throw new HttpError(400, "INVALID_ACTION");
    }
    requireKnown(visitor, topic);
    return change(visitor, (channel.isEmpty() ? "topic/" : "channel/") + action, topic, channel);
  }

  private CompletionStage<Done> delete(Visitor visitor, String topic, String channel) {
    requireKnown(visitor, topic);
    return change(visitor, channel.isEmpty() ? "topic/delete" : "channel/delete", topic, channel);
  }

  /** Others do not learn whether the topic exists: the route refuses and audits their change. */
  private void requireKnown(Visitor visitor, String topic) {
    if (visitor.maySee(topic)) {
      known(topic);
    }
  }

  /**
   * Makes a change on all nodes that it concerns. If none of them has the topic or channel, it is a
   * warning only, or nothing if the topic is just a name that is left over.
   */
  private CompletionStage<Done> change(Visitor visitor, String path, String topic, String channel) {
    boolean isInactive = nodes.holders(topic).isEmpty();
    return make(visitor, path, topic, channel.isEmpty() ? "" : "&channel=" + Paths.encode(channel))
        .handle(
            (outcome, failure) -> {
              HttpError error = failure == null ? null : HttpError.of(failure);
              if (error != null && error.status() != 404) {
                throw upstream(error);
              }
              notifications.send(visitor, path, topic, channel, "");
              if (error == null) {
                return new Done(warning(outcome.problems()));
              }
              return new Done(isInactive ? "" : "WARNING: " + error.getMessage());
            });
  }

  private CompletionStage<Changes.Outcome> make(
      Visitor visitor, String path, String topic, String more) {
    String query = "topic=" + Paths.encode(topic) + more;
    HttpRequest request = visitor.request().withUri(Uri.create("/" + path + "?" + query));
    return changes.make(
        new Visitor(request, visitor.caller()),
        "POST",
        path,
        QueryParameters.parse(query),
        new byte[0]);
  }

  private static HttpError upstream(HttpError error) {
    return error.status() == 401 || error.status() == 403
        ? error
        : new HttpError(502, UPSTREAM + error.getMessage());
  }

  /**
   * Hides a node from consumers of a topic, and then removes the topic there, unless that would
   * remove it from all nodes.
   */
  private CompletionStage<Done> tombstone(Visitor visitor, String name, JsonNode body) {
    String topic = validTopic(body);
    Node node = nodes.named(name);
    List<Node> owners = nodes.hasOwnTopics(node) ? List.of(node) : List.of();
    String delete = "/topic/delete?topic=" + Paths.encode(topic);
    return make(visitor, "topic/tombstone", topic, "&node=" + Paths.encode(name))
        .thenCompose(
            done ->
                nodes.gather(
                    owners,
                    owner ->
                        nodes
                            .ask(owner, visitor, "POST", delete, Nodes.LONG_TIMEOUT)
                            .thenApply(Nodes.Reply::orRefusal)))
        .handle(
            (deleted, failure) -> {
              if (failure != null) {
                throw upstream(HttpError.of(failure));
              }
              notifications.send(visitor, "topic/tombstone", topic, "", name);
              return new Done(warning(deleted.problems()));
            });
  }

  /**
   * {@code /config/OPTION}: the settings of this node, for the addresses of {@code
   * --allow-config-from-cidr}, because nsqadmin does not authenticate callers here.
   */
  CompletionStage<HttpResponse> config(Visitor visitor, String option, byte[] value) {
    boolean isNear =
        configFrom.isEmpty()
            || visitor
                .request()
                .getAttribute(AttributeKeys.remoteAddress)
                .flatMap(RemoteAddress::getAddress)
                .filter(AddressRange.parse(configFrom)::contains)
                .isPresent();
    if (!isNear) {
      throw new HttpError(403, "FORBIDDEN", "only from --allow-config-from-cidr");
    }
    String method = visitor.request().method().value();
    if (method.equals("PUT")) {
      users.require(visitor.request());
      requireValid(option, value);
    }
    if (method.equals("PUT")
        && option.equals(LOOKUPDS)
        && place.directory() instanceof Upstream upstream) {
      upstream.moveTo(addresses(value));
    }
    return option.equals(LOOKUPDS)
        ? completedFuture(Answer.json(lookupAddresses()))
        : place.own().handle(visitor.ask(method, "/config/" + Paths.encode(option), value));
  }

  /**
   * Refuses what nsqadmin refuses. The console of a node accepts new addresses of nsqlookupds for
   * the scripts that set them, but the answer shows that there are only the nodes' own.
   */
  private static void requireValid(String option, byte[] value) {
    if (value.length == 0) {
      throw new HttpError(413, "INVALID_VALUE");
    }
    if (option.equals(LOOKUPDS)) {
      addresses(value);
    } else if (!option.equals("log_level")) {
      throw new HttpError(400, "INVALID_OPTION");
    }
  }

  private static List<Endpoint> addresses(byte[] value) {
    try {
      return Stream.of(HeraldJson.MAPPER.readValue(value, String[].class))
          .map(Endpoint::parse)
          .toList();
    } catch (IOException | IllegalArgumentException broken) {
      throw new HttpError(400, "INVALID_VALUE");
    }
  }

  /**
   * Where the nodes answer lookups, this one first; for a console on its own, the servers that it
   * asks.
   */
  private List<String> lookupAddresses() {
    if (place.directory() instanceof Upstream upstream) {
      return upstream.lookupds();
    }
    ClusterAnswer all = place.cluster().get();
    return all.members().stream()
        .sorted(Comparator.comparing((MemberAnswer node) -> !node.address().equals(all.self())))
        .map(MemberAnswer::lookupHttpAddress)
        .filter(address -> !address.isEmpty())
        .toList();
  }
}
