package io.herald.http;

import akka.Done;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.core.type.TypeReference;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.cluster.node.NodeActors;
import io.herald.config.HeraldVersion;
import io.herald.http.operation.LookupOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.ApiDescription;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.lookup.registry.Directory.DebugResponse;
import io.herald.lookup.registry.Directory.NodeResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.PartitionMap;
import io.herald.lookup.registry.ProducerInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** The nsqlookupd HTTP endpoints (port 4161) and the cluster endpoints. */
public final class LookupRoutes extends RouteTable {
  private static final String MISSING_TOPIC = "MISSING_ARG_TOPIC";

  private final LookupRegistry lookup;
  private Optional<HttpSite> broker = Optional.empty(); // empty for a standalone nsqlookupd

  public LookupRoutes(HttpRuntime runtime, HttpGate gate, LookupRegistry lookup, NodeStatus node) {
    super(runtime, gate);
    this.lookup = lookup;
    describedBy(ApiDescription.LOOKUP);
    addNow(LookupOperations.INFO, any -> Map.of("version", HeraldVersion.NSQ_VERSION));
    addNow(LookupOperations.TOPICS, this::topics);
    addNow(LookupOperations.CHANNELS, this::channels);
    add(LookupOperations.LOOKUP, this::find);
    addNow(LookupOperations.NODES, this::nodes);
    addNow(LookupOperations.LOOKUPS, LookupRoutes::lookupds);
    addNow(LookupOperations.REGISTRY, any -> debug());
    add(LookupOperations.CREATE_TOPIC, this::createTopic);
    add(LookupOperations.DELETE_TOPIC, this::deleteTopic);
    add(LookupOperations.TOMBSTONE, this::tombstone);
    add(LookupOperations.CREATE_CHANNEL, this::createChannel);
    add(LookupOperations.DELETE_CHANNEL, this::deleteChannel);
    addNow(NodeOperations.SET_YOUZAN_LOG_LEVEL, LogLevels::setYouzan);
    ClusterRoutes.addProbesTo(this, node, runtime, NodeActors.of(runtime.system())::lastProblem);
    ClusterRoutes.addTo(this, node);
    DebugRoutes.addTo(this, LookupOperations.DIAGNOSTICS, runtime);
  }

  /**
   * Adds /topic/apply, because clients may be configured with lookup addresses only.
   *
   * @param nsqd the node's nsqd endpoints, which apply the change
   */
  public LookupRoutes withTopics(HttpSite nsqd) {
    broker = Optional.of(nsqd);
    add(TopicOperations.APPLY, exchange -> nsqd.handle(exchange.request()));
    return this;
  }

  /** A node in the response to Youzan clients. */
  private record Address(
      @JsonProperty("NodeIP") String ip, @JsonProperty("HttpPort") String httpPort) {
    static Address of(String hostAndPort) {
      int colon = hostAndPort.lastIndexOf(':');
      return colon > hostAndPort.lastIndexOf(']')
          ? new Address(hostAndPort.substring(0, colon), hostAndPort.substring(colon + 1))
          : new Address(hostAndPort, "80");
    }
  }

  private record Lookupds(Address lookupdleader, List<Address> lookupdnodes) {}

  /**
   * Lists the nsqlookupds for Youzan clients, which then query each one. Every node can look up all
   * topics, so the list contains only this node, at the address that the client used.
   */
  private static Lookupds lookupds(Exchange exchange) {
    Address self =
        Address.of(exchange.request().getHeader("host").map(HttpHeader::value).orElse(""));
    return new Lookupds(self, List.of(self));
  }

  /** Lists the topics that the caller may look up, so that a consumer can find new ones. */
  private Object topics(Exchange exchange) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    return Map.of("topics", lookup.topics().stream().filter(caller::mayUse).toList());
  }

  private Object channels(Exchange exchange) {
    String topic = exchange.query().require("topic", MISSING_TOPIC);
    return Map.of("channels", lookup.channels(topic));
  }

  private CompletionStage<Object> find(Exchange exchange) {
    String topic = exchange.query().require("topic", MISSING_TOPIC);
    if (exchange.query().flag("metainfo", false)) {
      return findPartitions(exchange, topic);
    }
    Predicate<ProducerInfo> isWanted = wantedProducers(exchange);
    CompletionStage<Optional<TopicResponse>> found =
        isToPublish(exchange)
            ? lookup.whereToPublish(topic)
            : lookup.whereToConsume(topic, exchange.query().flag("standby", false));
    return found.thenApply(
        answer -> {
          requireStartedUnlessListed(answer);
          TopicResponse all = answer.orElseThrow(LookupRoutes::noTopic);
          return new TopicResponse(
              all.channels(), all.producers().stream().filter(isWanted).toList());
        });
  }

  /** With {@code nsqds=false}, a client wants only the nodes of this cluster. */
  private Predicate<ProducerInfo> wantedProducers(Exchange exchange) {
    return exchange.query().flag("nsqds", true) ? any -> true : lookup.isNode();
  }

  /** After a restart of all nodes, a topic that is not listed yet must not look deleted. */
  private void requireStartedUnlessListed(Optional<TopicResponse> found) {
    if (found.filter(topic -> !topic.producers().isEmpty()).isEmpty() && lookup.isStarting()) {
      throw new HttpError(503, "NOT_AVAILABLE - this node is starting");
    }
  }

  private static HttpError noTopic() {
    return new HttpError(404, "TOPIC_NOT_FOUND");
  }

  private CompletionStage<Object> findPartitions(Exchange exchange, String topic) {
    int only = exchange.query().number("partition", -1);
    return lookup
        .partitionMap(topic, isToPublish(exchange))
        .thenApply(
            found -> {
              requireStartedUnlessListed(found.map(PartitionMap::topic));
              PartitionMap map = found.orElseThrow(LookupRoutes::noTopic);
              if (!map.isReliable()) {
                throw new HttpError(
                    503, "NOT_AVAILABLE - a node that has the topic is not responding");
              }
              PartitionMap shown = only < 0 ? map : map.only(only);
              Meta meta = new Meta(map.keyPartitions(), true, map.isOrdered());
              return new WithPartitions(shown.topic(), shown.nodes(), meta);
            });
  }

  /** The lookup response for Youzan's clients, which connect to one node for each partition. */
  private record WithPartitions(
      @JsonUnwrapped TopicResponse topic, Map<Integer, ProducerInfo> partitions, Meta meta) {}

  private record Meta(int partitionNum, boolean extendSupport, boolean ordered) {}

  /**
   * Youzan's {@code access} parameter: {@code w} for publishers, {@code r} or absent for consumers.
   */
  private static boolean isToPublish(Exchange exchange) {
    return switch (exchange.query().find("access").orElse("r")) {
      case "r" -> false;
      case "w" -> true;
      default -> throw new HttpError(400, "INVALID_ARG_ACCESS");
    };
  }

  /** A producer; nsqadmin requires both lists to have the same length. */
  private record Node(
      @JsonUnwrapped ProducerInfo producer, List<Boolean> tombstones, List<String> topics) {
    static Node of(NodeResponse node, Predicate<String> isShown) {
      List<Boolean> tombstones = new ArrayList<>();
      for (int i = 0; i < node.topics().size(); i++) {
        if (isShown.test(node.topics().get(i))) {
          tombstones.add(node.tombstones().get(i));
        }
      }
      return new Node(node.producer(), tombstones, node.topics().stream().filter(isShown).toList());
    }
  }

  /**
   * Lists the nodes, showing only the caller's topics. Open to every authenticated caller, because
   * publishers use it to find nodes.
   */
  private Object nodes(Exchange exchange) {
    List<NodeResponse> nodes = isToPublish(exchange) ? lookup.nodesToPublish() : lookup.nodes();
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    Predicate<String> isShown = topic -> caller.may(Role.MONITOR) && caller.mayUse(topic);
    Predicate<ProducerInfo> isWanted = wantedProducers(exchange);
    return Map.of(
        "producers",
        nodes.stream()
            .filter(node -> isWanted.test(node.producer()))
            .map(node -> Node.of(node, isShown))
            .toList());
  }

  /** Builds the debug response one row at a time, because each row repeats its producer. */
  private HttpResponse debug() {
    return Responses.json(
        HeraldJson.write(
            json -> {
              json.writeStartObject();
              for (var rows : lookup.debug().entrySet()) {
                json.writeArrayFieldStart(rows.getKey());
                for (DebugResponse row : rows.getValue()) {
                  json.writeObject(debug(row));
                }
                json.writeEndArray();
              }
              json.writeEndObject();
            }));
  }

  /** Converts a row to a map with its keys in alphabetical order, as Go serializes it. */
  private static Map<String, Object> debug(DebugResponse row) {
    Map<String, Object> fields =
        HeraldJson.MAPPER.convertValue(
            row.producer(), new TypeReference<TreeMap<String, Object>>() {});
    fields.put("id", fields.remove("remote_address"));
    fields.put("last_update", row.lastUpdateNanos());
    fields.put("tombstoned", row.tombstonedAt().isPresent());
    fields.put("tombstoned_at", row.tombstonedAtNanos());
    return fields;
  }

  /**
   * Registers a topic name or, with the parameter that Youzan's nsqlookupd requires, creates it.
   */
  private CompletionStage<?> createTopic(Exchange exchange) {
    if (exchange.query().find("partition_num").isPresent() && broker.isPresent()) {
      // The body has been drained, and a stream cannot be read twice.
      return broker.get().handle(exchange.request().withEntity(HttpEntities.EMPTY));
    }
    return created(lookup.createTopic(exchange.topic()));
  }

  private CompletionStage<Done> createChannel(Exchange exchange) {
    return created(lookup.createChannel(exchange.topic(), exchange.channel()));
  }

  private static CompletionStage<Done> created(CompletionStage<Boolean> change) {
    return ifTrue(change, new HttpError(503, "REGISTRY_FULL"));
  }

  private CompletionStage<Done> deleteTopic(Exchange exchange) {
    return lookup.deleteTopic(exchange.query().require("topic", MISSING_TOPIC));
  }

  private CompletionStage<Done> deleteChannel(Exchange exchange) {
    return ifTrue(
        lookup.deleteChannel(exchange.topic(), exchange.channel()),
        new HttpError(404, "CHANNEL_NOT_FOUND"));
  }

  private static CompletionStage<Done> ifTrue(CompletionStage<Boolean> change, HttpError error) {
    return change.thenApply(
        made -> {
          if (!made) {
            throw error;
          }
          return Done.getInstance();
        });
  }

  private CompletionStage<Done> tombstone(Exchange exchange) {
    String topic = exchange.query().require("topic", MISSING_TOPIC);
    return created(lookup.tombstone(topic, exchange.query().require("node", "MISSING_ARG_NODE")));
  }
}
