package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.Uri;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.auth.Role;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.AddressRange;
import io.herald.config.Endpoint;
import io.herald.console.NsqadminResponses.Channel;
import io.herald.console.NsqadminResponses.ChannelStats;
import io.herald.console.NsqadminResponses.Counter;
import io.herald.console.NsqadminResponses.Counters;
import io.herald.console.NsqadminResponses.Done;
import io.herald.console.NsqadminResponses.InactiveTopics;
import io.herald.console.NsqadminResponses.ListedNode;
import io.herald.console.NsqadminResponses.ListedTopic;
import io.herald.console.NsqadminResponses.NodeList;
import io.herald.console.NsqadminResponses.NodeTopics;
import io.herald.console.NsqadminResponses.Topic;
import io.herald.console.NsqadminResponses.TopicStats;
import io.herald.console.NsqadminResponses.Topics;
import io.herald.http.cluster.Changes;
import io.herald.http.cluster.CounterPoller.Observation;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.ResponseMemory;
import io.herald.http.cluster.Sender;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.response.Responses;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.TopicPart;
import io.herald.lookup.registry.Directory.NodeResponse;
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
 * <p>If some nodes do not respond, the message is a warning; if none does, the status is 502.
 *
 * @param place provides this node's settings and the other nodes
 * @param configFrom the addresses that may read and change settings; empty = all
 */
record NsqadminApi(
    Nodes nodes,
    Nodes.Place place,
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
   * Handles a request and returns a record.
   *
   * @param path relative to {@code /api/}
   */
  CompletionStage<?> answer(Sender user, String path, QueryParameters query, byte[] body) {
    String[] parts = path.replaceAll("/+$", "").split("/", -1);
    String first = parts.length > 1 ? Paths.decode(parts[1]) : "";
    String second = parts.length > 2 ? Paths.decode(parts[2]) : "";
    String method = user.request().method().value();
    boolean isRead = method.equals("GET") || method.equals("HEAD");
    String route = (isRead ? "GET " : method + " ") + parts[0] + "/*".repeat(parts.length - 1);
    if (isRead) {
      user.require(Role.MONITOR);
    } else {
      users.require(user.request());
    }
    return switch (route) {
      case "GET topics" -> completedFuture(topics(user, query));
      case "GET topics/*" -> topic(user, first);
      case "GET topics/*/*" -> channel(user, first, second);
      case "GET nodes" -> completedFuture(new NodeList(listed(user), warning(silentLookups())));
      case "GET nodes/*" -> node(user, first);
      case "GET counter" -> counters(user);
      case "GET graphite" -> {
        user.requireAllTopics(); // the target can reference any topic
        yield graphite.rate(query, user.cancellation());
      }
      case "POST topics" -> create(user, read(user, body));
      case "POST topics/*", "POST topics/*/*" -> act(user, first, second, read(user, body));
      case "DELETE topics/*", "DELETE topics/*/*" -> delete(user, first, second);
      case "DELETE nodes/*" -> tombstone(user, first, read(user, body));
      default ->
          throw route.matches("\\w+ (topics(/\\*){0,2}|nodes(/\\*)?|counter|graphite)")
              ? new HttpError(405, "METHOD_NOT_ALLOWED")
              : new HttpError(404, "NOT_FOUND");
    };
  }

  private Record topics(Sender user, QueryParameters query) {
    List<Problem> silentLookups = silentLookups();
    List<String> topics = place.directory().topics().stream().filter(user::maySee).toList();
    if (!query.find("inactive").orElse("").equals("true")) {
      return new Topics(NsqadminResponses.orNull(topics), warning(silentLookups));
    }
    Map<String, List<String>> inactive = new TreeMap<>();
    topics.stream()
        .filter(topic -> nodes.namesWith(topic).isEmpty())
        .forEach(
            topic ->
                inactive.put(topic, NsqadminResponses.orNull(place.directory().channels(topic))));
    return new InactiveTopics(inactive, warning(silentLookups));
  }

  /** The nsqlookupds that are not responding to a standalone console; fails if no node is known. */
  private List<Problem> silentLookups() {
    List<Problem> problems =
        place.directory() instanceof Upstream upstream ? upstream.problems() : List.of();
    if (place.directory().nodes().isEmpty() && !problems.isEmpty()) {
      throw new HttpError(502, UPSTREAM + "no node is responding" + list(": ", problems));
    }
    return problems;
  }

  /** The nodes that have a topic, by name; 502 for an unknown topic, as in nsqadmin. */
  private Set<String> known(String topic) {
    if (place.directory().lookup(topic).isEmpty()) {
      var unused = silentLookups(); // fails with a more specific error if no nsqlookupd responds
      throw new HttpError(502, UPSTREAM + "TOPIC_NOT_FOUND");
    }
    return nodes.namesWith(topic);
  }

  private CompletionStage<Topic> topic(Sender user, String topic) {
    requireSight(user, topic);
    String query = "&include_clients=false&topic=" + Paths.encode(topic);
    return stats(user, known(topic), query)
        .thenApply(all -> new Topic(TopicStats.sum(topic, all(all)), warning(all.problems())));
  }

  private CompletionStage<Channel> channel(Sender user, String topic, String channel) {
    requireSight(user, topic);
    String query = "&topic=" + Paths.encode(topic) + "&channel=" + Paths.encode(channel);
    return stats(user, known(topic), query)
        .thenApply(
            all -> {
              List<ChannelStats> parts =
                  all(all).stream().flatMap(each -> each.channels().stream()).toList();
              return new Channel(
                  parts.isEmpty() ? null : ChannelStats.sum(parts), warning(all.problems()));
            });
  }

  private static void requireSight(Sender user, String topic) {
    if (!user.maySee(topic)) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  /** A node's topics, and why some may be missing; "" if none are. */
  private record Reported(List<TopicStats> topics, String incomplete) {
    static Reported of(JsonNode stats, Node node, String host) {
      return new Reported(
          NsqadminResponses.topics(stats, node.name(), host, Instant.now().getEpochSecond()),
          stats.path("incomplete").asText());
    }
  }

  /** The {@code /stats} of the given nodes; fails if none responds. */
  private CompletionStage<Gathered<Reported>> stats(Sender user, Set<String> names, String query) {
    Map<String, String> hosts =
        place.directory().nodes().stream()
            .map(NodeResponse::producer)
            .collect(Collectors.toMap(Nodes::name, ProducerInfo::hostname, (one, same) -> one));
    List<Node> asked = nodes.all().stream().filter(node -> names.contains(node.name())).toList();
    return nodes
        .gather(
            user,
            asked,
            node ->
                nodes
                    .get(node, user, "/stats?format=json&include_mem=false" + query)
                    .thenApply(
                        stats ->
                            Reported.of(stats, node, hosts.getOrDefault(node.name(), node.host()))))
        .thenApply(all -> orUpstreamError(all).withIncomplete(Reported::incomplete));
  }

  private static <A> Gathered<A> orUpstreamError(Gathered<A> gathered) {
    if (gathered.answers().isEmpty()) {
      throw new HttpError(
          502, UPSTREAM + "no node is responding" + list(": ", gathered.problems()));
    }
    return gathered;
  }

  private static List<TopicStats> all(Gathered<Reported> gathered) {
    return gathered.answers().values().stream().flatMap(each -> each.topics().stream()).toList();
  }

  private static String warning(List<Problem> problems) {
    return list("WARNING: ", problems);
  }

  private static String list(String prefix, List<Problem> problems) {
    return problems.isEmpty()
        ? ""
        : problems.stream()
            .map(each -> each.node() + ": " + each.message())
            .collect(Collectors.joining("; ", prefix, ""));
  }

  private List<ListedNode> listed(Sender user) {
    var unused = silentLookups(); // fails if no nsqlookupd responds
    String self = lookupAddresses().stream().findFirst().orElse("");
    List<NodeResponse> listed = place.directory().nodes();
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
                  NsqadminResponses.orNull(
                      IntStream.range(0, node.topics().size())
                          .filter(i -> user.maySee(node.topics().get(i)))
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

  private CompletionStage<NodeTopics> node(Sender user, String name) {
    user.requireAllTopics();
    nodes.named(name);
    return stats(user, Set.of(name), "").thenApply(all -> NodeTopics.of(name, all(all)));
  }

  private CompletionStage<Counters> counters(Sender user) {
    return changes
        .watch()
        .observe(user)
        .thenApply(all -> orUpstreamError(all).withIncomplete(seen -> seen.now().incomplete()))
        .thenApply(all -> new Counters(counters(all, user), warning(all.problems())));
  }

  private static Map<String, Counter> counters(Gathered<Observation> all, Sender user) {
    Map<String, Counter> counters = new TreeMap<>();
    for (Map.Entry<Node, Observation> seen : all.answers().entrySet()) {
      for (TopicPart topic : seen.getValue().now().topics()) {
        if (user.maySee(topic.topicName())) {
          user.memory().take(COUNTER_BYTES * topic.channels().size());
          for (ChannelPart channel : topic.channels()) {
            long messages = channel.counts().value(Count.MESSAGES);
            var counter =
                new Counter(seen.getKey().name(), topic.topicName(), channel.channel(), messages);
            counters.put(counter.key(), counter);
          }
        }
      }
    }
    return counters;
  }

  private static JsonNode read(Sender user, byte[] body) {
    user.memory().take(ResponseMemory.treeBytes(body));
    try {
      JsonNode json = HeraldJson.MAPPER.readTree(body);
      if (json.isObject()) {
        return json;
      }
    } catch (IOException broken) {
      // rejected below, like any other body that is not an object
    }
    throw new HttpError(400, "INVALID_BODY");
  }

  /** Creates a topic on one node, and a channel on all nodes that have the topic. */
  private CompletionStage<Done> create(Sender user, JsonNode body) {
    String topic = validTopic(body);
    String channel = body.path("channel").asText("");
    if (!channel.isEmpty() && !ChannelName.isValid(channel)) {
      throw new HttpError(400, "INVALID_CHANNEL");
    }
    CompletionStage<Done> created = change(user, "topic/create", topic, "");
    return channel.isEmpty()
        ? created
        : created.thenCompose(done -> change(user, "channel/create", topic, channel));
  }

  private static String validTopic(JsonNode body) {
    String topic = body.path("topic").asText("");
    if (!TopicName.isValid(topic)) {
      throw new HttpError(400, "INVALID_TOPIC");
    }
    return topic;
  }

  private CompletionStage<Done> act(Sender user, String topic, String channel, JsonNode body) {
    String action = body.path("action").asText("");
    if (!ACTIONS.contains(action)) {
      throw new HttpError(400, "INVALID_ACTION");
    }
    requireKnown(user, topic);
    return change(user, (channel.isEmpty() ? "topic/" : "channel/") + action, topic, channel);
  }

  private CompletionStage<Done> delete(Sender user, String topic, String channel) {
    requireKnown(user, topic);
    return change(user, channel.isEmpty() ? "topic/delete" : "channel/delete", topic, channel);
  }

  /**
   * Checks that the topic exists. Does not reveal to unauthorized users whether the topic exists;
   * the route rejects and audits their change.
   */
  private void requireKnown(Sender user, String topic) {
    if (user.maySee(topic)) {
      known(topic);
    }
  }

  /**
   * Applies a change on all affected nodes. If none has the topic or channel, the result is only a
   * warning, or no warning if the topic is just a leftover name.
   */
  private CompletionStage<Done> change(Sender user, String path, String topic, String channel) {
    boolean isInactive = nodes.namesWith(topic).isEmpty();
    return make(user, path, topic, channel.isEmpty() ? "" : "&channel=" + Paths.encode(channel))
        .handle(
            (outcome, failure) -> {
              HttpError error = failure == null ? null : HttpError.of(failure);
              if (error != null && error.status() != 404) {
                throw upstream(error);
              }
              notifications.send(user, path, topic, channel, "");
              if (error == null) {
                return new Done(warning(outcome.problems()));
              }
              return new Done(isInactive ? "" : "WARNING: " + error.getMessage());
            });
  }

  private CompletionStage<Changes.Outcome> make(
      Sender user, String path, String topic, String more) {
    String query = "topic=" + Paths.encode(topic) + more;
    HttpRequest request = user.request().withUri(Uri.create("/" + path + "?" + query));
    return changes.make(new Sender(request, user.caller()), "POST", "/" + path, new byte[0]);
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
  private CompletionStage<Done> tombstone(Sender user, String name, JsonNode body) {
    String topic = validTopic(body);
    Node node = nodes.named(name);
    List<Node> topicNodes = nodes.hasOwnTopics(node) ? List.of(node) : List.of();
    String delete = "/topic/delete?topic=" + Paths.encode(topic);
    return make(user, "topic/tombstone", topic, "&node=" + Paths.encode(name))
        .thenCompose(
            done ->
                nodes.gather(
                    user,
                    topicNodes,
                    topicNode ->
                        nodes
                            .ask(topicNode, user, "POST", delete, Timeouts.CLIENT_REQUEST)
                            .thenApply(Nodes.Reply::orThrow)))
        .handle(
            (deleted, failure) -> {
              if (failure != null) {
                throw upstream(HttpError.of(failure));
              }
              notifications.send(user, "topic/tombstone", topic, "", name);
              return new Done(warning(deleted.problems()));
            });
  }

  /**
   * {@code /config/OPTION}: the settings of this node, restricted to the addresses in {@code
   * --allow-config-from-cidr}, because nsqadmin does not authenticate callers here.
   */
  CompletionStage<HttpResponse> config(Sender user, String option, byte[] value) {
    boolean isNear =
        configFrom.isEmpty()
            || user.request()
                .getAttribute(AttributeKeys.remoteAddress)
                .flatMap(RemoteAddress::getAddress)
                .filter(AddressRange.parse(configFrom)::contains)
                .isPresent();
    if (!isNear) {
      throw new HttpError(
          403, "FORBIDDEN", "allowed only from addresses in --allow-config-from-cidr");
    }
    String method = user.request().method().value();
    if (method.equals("PUT")) {
      users.require(user.request());
      requireValid(option, value);
      if (option.equals(LOOKUPDS) && place.directory() instanceof Upstream upstream) {
        upstream.moveTo(addresses(value));
      }
    }
    return option.equals(LOOKUPDS)
        ? completedFuture(Responses.json(lookupAddresses()))
        : place.own().handle(user.ask(method, "/config/" + Paths.encode(option), value));
  }

  /**
   * Rejects the values that nsqadmin rejects. A node's console accepts new nsqlookupd addresses so
   * that scripts keep working, but its response lists only the nodes' own addresses.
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
   * The nodes' lookup addresses, this node first; for a standalone console, the servers that it
   * queries.
   */
  private List<String> lookupAddresses() {
    if (place.directory() instanceof Upstream upstream) {
      return upstream.lookupds();
    }
    ClusterResponse all = place.cluster().get();
    return all.members().stream()
        .sorted(Comparator.comparing((MemberResponse node) -> !node.address().equals(all.self())))
        .map(MemberResponse::lookupHttpAddress)
        .filter(address -> !address.isEmpty())
        .toList();
  }
}
