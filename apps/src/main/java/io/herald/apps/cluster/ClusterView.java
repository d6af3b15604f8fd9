package io.herald.apps.cluster;

import akka.Done;
import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.Endpoint;
import io.herald.config.LookupSettings;
import io.herald.config.Settings;
import io.herald.http.NodeStatus.Forgotten;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.answer.ReplicaAnswer;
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
   * Joins the other nodes, which must agree on their members if they share a store. An
   * IllegalStateException has one line for the operator.
   */
  static ClusterView join(ActorSystem<?> system, Settings settings) throws InterruptedException {
    LookupSettings lookup = settings.lookup();
    var rules = RegistryRules.of(lookup.inactiveProducerTimeout(), lookup.tombstoneLifetime());
    return settings.store().store().isShared()
        ? new SharedStoreCluster(system, settings, rules)
        : new OwnDisksCluster(system, settings, rules);
  }

  /** This node's lookup registry, which it exchanges with the others. */
  LookupRegistry lookup();

  /** Completes when the registry has what other nodes know; fails if they refuse this one. */
  CompletionStage<Done> learn();

  /** Starts to announce this node's profile, which is read every second. */
  void announce(Supplier<NodeProfile> own);

  /** Why this node is not a full member of the cluster; empty if it is. */
  Optional<String> notJoinedBecause();

  /** Whether this node is currently the only one in the cluster. */
  boolean isAlone();

  /** Whether another reachable node is up that could take over partitions. */
  boolean hasSuccessor();

  ClusterAnswer answer();

  /** Removes nodes with this name or cluster address from all lists, if they do not answer. */
  CompletionStage<Forgotten> forget(String node);

  /** The other nodes that can be reached now. */
  default List<Address> others(Address self) {
    return answer().members().stream()
        .filter(member -> member.reachable() && !member.address().equals(NodeActors.endpoint(self)))
        .map(member -> address(self, Endpoint.parse(member.address())))
        .toList();
  }

  /** {@link NodeActors#endpoint} for an address as text. */
  static String endpoint(String address) {
    int at = address.indexOf('@');
    return at < 0 ? "" : address.substring(at + 1);
  }

  /** The address of another node, as that node has it; Akka writes IPv6 addresses in brackets. */
  static Address address(Address self, Endpoint node) {
    String host = node.host().indexOf(':') < 0 ? node.host() : "[" + node.host() + "]";
    return new Address(self.protocol(), self.system(), host, node.port());
  }

  /**
   * What a node announces about itself.
   *
   * @param name its {@code --node-name}
   * @param tcp address for NSQ clients, {@code host:port}; likewise the others
   * @param http address of nsqd's HTTP API
   * @param lookupTcp address where nsqds register
   * @param lookupHttp address where consumers look up topics
   * @param partitions number of partitions that it runs
   * @param load their load in messages per second
   * @param replicas empty unless the store is replicated
   */
  public record NodeProfile(
      String name,
      String tcp,
      String http,
      String lookupTcp,
      String lookupHttp,
      int partitions,
      long load,
      List<ReplicaAnswer> replicas) {
    /** Stands for the profile of a node that has not sent one yet. */
    static final NodeProfile UNKNOWN = new NodeProfile("", "", "", "", "", -1, -1, List.of());

    private static final ObjectMapper MAPPER = new ObjectMapper();

    /** The profile of a node whose ports are not open yet. */
    public static NodeProfile starting(String name, List<ReplicaAnswer> replicas) {
      return replicas.isEmpty() ? UNKNOWN : new NodeProfile(name, "", "", "", "", -1, -1, replicas);
    }

    /** The profile without the values that change while the node runs. */
    NodeProfile withoutLoad() {
      return new NodeProfile(name, tcp, http, lookupTcp, lookupHttp, -1, -1, List.of());
    }

    /** The answer for a node that ended without leaving the cluster. */
    MemberAnswer lost(String endpoint) {
      return withoutLoad().answer(endpoint, "lost", List.of(), false, "");
    }

    /** What {@code /cluster} says of the node; see {@link MemberAnswer}. */
    MemberAnswer answer(
        String endpoint, String status, List<String> roles, boolean isReachable, String version) {
      return new MemberAnswer(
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

    /** Reads a profile; returns {@link #UNKNOWN} if it is not one. */
    static NodeProfile fromJson(String json) {
      try {
        return MAPPER.readValue(json, NodeProfile.class);
      } catch (JsonProcessingException foreign) {
        return UNKNOWN;
      }
    }
  }
}
