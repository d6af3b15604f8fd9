package io.herald.apps.cluster;

import akka.Done;
import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.Endpoint;
import io.herald.config.LookupSettings;
import io.herald.config.Settings;
import io.herald.http.NodeStatus.RemovalResult;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.http.response.ReplicaResponse;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The other nodes as this one sees them. Reading it sends no messages. */
public interface ClusterView {

  /**
   * Joins the other nodes, which must agree on membership if they share a store. An
   * IllegalStateException has a one-line message for the operator.
   */
  static ClusterView join(ActorSystem<?> system, Settings settings) throws InterruptedException {
    LookupSettings lookup = settings.lookup();
    var rules = RegistryRules.of(lookup.inactiveProducerTimeout(), lookup.tombstoneLifetime());
    return settings.store().store().isShared()
        ? new SharedStoreCluster(system, settings, rules)
        : new IndependentNodesCluster(system, settings, rules);
  }

  /** This node's lookup registry, which it exchanges with the others. */
  LookupRegistry lookup();

  /**
   * Completes when the registry has been synchronized with the other nodes; fails if they reject
   * this node.
   */
  CompletionStage<Done> syncRegistry();

  /** Starts announcing this node's profile, which is read every second. */
  void announce(Supplier<NodeProfile> own);

  /** Why this node is not a full member of the cluster; empty if it is. */
  Optional<String> notJoinedBecause();

  /** Whether this node is currently the only one in the cluster. */
  boolean isAlone();

  /** Whether another reachable node is up that could take over partitions. */
  boolean hasSuccessor();

  ClusterResponse answer();

  /** Removes nodes with this name or cluster address from all lists, unless they still respond. */
  CompletionStage<RemovalResult> forget(String node);

  /** The other nodes that are currently reachable. */
  default List<Address> others(Address self) {
    return answer().members().stream()
        .filter(member -> member.reachable() && !member.address().equals(NodeActors.endpoint(self)))
        .map(member -> address(self, Endpoint.parse(member.address())))
        .toList();
  }

  /** Like {@link NodeActors#endpoint}, but takes the address as a string. */
  static String endpoint(String address) {
    int at = address.indexOf('@');
    return at < 0 ? "" : address.substring(at + 1);
  }

  /** Another node's address in that node's own notation; Akka writes IPv6 addresses in brackets. */
  static Address address(Address self, Endpoint node) {
    String host = node.host().indexOf(':') < 0 ? node.host() : "[" + node.host() + "]";
    return new Address(self.protocol(), self.system(), host, node.port());
  }

  /**
   * The information that a node announces about itself.
   *
   * @param name the node's {@code --node-name}
   * @param tcp the address for NSQ clients; all addresses have the form {@code host:port}
   * @param http the address of the nsqd HTTP API
   * @param lookupTcp the address where nsqd instances register
   * @param lookupHttp the address where consumers look up topics
   * @param partitions the number of partitions on the node
   * @param load the load of those partitions, in messages per second
   * @param replicas the node's replicas; empty unless the store is replicated
   */
  public record NodeProfile(
      String name,
      String tcp,
      String http,
      String lookupTcp,
      String lookupHttp,
      int partitions,
      long load,
      List<ReplicaResponse> replicas) {
    /** A placeholder for a node that has not sent its profile yet. */
    static final NodeProfile UNKNOWN = new NodeProfile("", "", "", "", "", -1, -1, List.of());

    private static final ObjectMapper MAPPER = new ObjectMapper();

    /** The profile of a node whose ports are not open yet. */
    public static NodeProfile starting(String name, List<ReplicaResponse> replicas) {
      return replicas.isEmpty() ? UNKNOWN : new NodeProfile(name, "", "", "", "", -1, -1, replicas);
    }

    /** The profile without the values that change while the node runs. */
    NodeProfile withoutLoad() {
      return new NodeProfile(name, tcp, http, lookupTcp, lookupHttp, -1, -1, List.of());
    }

    /** The entry for a node that stopped without leaving the cluster. */
    MemberResponse lost(String endpoint) {
      return withoutLoad().answer(endpoint, "lost", List.of(), false, "");
    }

    /** The node's entry in {@code /cluster}; see {@link MemberResponse}. */
    MemberResponse answer(
        String endpoint, String status, List<String> roles, boolean isReachable, String version) {
      return new MemberResponse(
          name,
          endpoint,
          status,
          roles,
          isReachable,
          version,
          tcp,
          http,
          lookupTcp,
          lookupHttp,
          partitions,
          load,
          replicas);
    }

    String toJson() {
      try {
        return MAPPER.writeValueAsString(this);
      } catch (JsonProcessingException impossible) {
        throw new IllegalStateException(impossible);
      }
    }

    /** Parses a profile; returns {@link #UNKNOWN} if the JSON is invalid. */
    static NodeProfile fromJson(String json) {
      try {
        return MAPPER.readValue(json, NodeProfile.class);
      } catch (JsonProcessingException foreign) {
        return UNKNOWN;
      }
    }
  }
}
