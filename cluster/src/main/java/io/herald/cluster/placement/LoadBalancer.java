package io.herald.cluster.placement;

import static java.util.stream.Collectors.joining;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.Config;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves shards to less loaded nodes, for a store that does not balance its own leaders. Every node
 * runs one and reports its shards' loads to the leader of shard 0. That node applies the {@link
 * PlacementRule} once per round, and asks the shards' leaders to transfer them.
 *
 * <p>It has no durable state, and a lost message only postpones a move.
 */
public final class LoadBalancer extends AbstractOnMessageBehavior<LoadBalancer.Command> {
  /** Messages from the balancers of all nodes, and this one's timers. */
  public sealed interface Command {}

  /**
   * Sent twice per round by each node that accepts shards.
   *
   * @param loads by shard, in messages per second
   */
  record NodeLoad(String node, Map<Integer, Double> loads) implements Command, NodeMessage {}

  /** Asks the leader of a shard to transfer it, if it is still in this epoch. */
  record TransferShard(int shard, long epoch, String to) implements Command, NodeMessage {}

  private enum Tick implements Command {
    REPORT,
    ROUND
  }

  private static final Logger LOG = LoggerFactory.getLogger(LoadBalancer.class);
  private static final String NAME = "herald-load-balancer";
  private static final int BALANCING_SHARD = 0;
  private static final double PERCENT = 100;

  private final Leadership leadership;
  private final Supplier<Map<Integer, Double>> ownLoads;
  private final BooleanSupplier acceptsShards;
  private final String self;
  private final PlacementRule rule;
  private final ShardLoads loads;
  private final Map<String, Map<Integer, Double>> reports = new HashMap<>(); // of this round
  private Set<String> nodesBefore = Set.of();

  /**
   * Starts the balancer of a node.
   *
   * @param ownLoads supplies the loads of this node's shards, in messages per second
   * @param acceptsShards whether shards may be moved to this node
   * @param round the time between two decisions
   */
  public static void start(
      ActorSystem<?> system,
      Leadership leadership,
      Supplier<Map<Integer, Double>> ownLoads,
      BooleanSupplier acceptsShards,
      Duration round) {
    Behavior<Command> balancer =
        Behaviors.withTimers(
            timers -> {
              timers.startTimerWithFixedDelay(Tick.REPORT, round.dividedBy(2));
              timers.startTimerWithFixedDelay(Tick.ROUND, round);
              return Behaviors.setup(
                  context -> new LoadBalancer(context, leadership, ownLoads, acceptsShards));
            });
    NodeActors.start(system, balancer, NAME, Props.empty());
  }

  private LoadBalancer(
      ActorContext<Command> context,
      Leadership leadership,
      Supplier<Map<Integer, Double>> ownLoads,
      BooleanSupplier acceptsShards) {
    super(context);
    this.leadership = leadership;
    this.ownLoads = ownLoads;
    this.acceptsShards = acceptsShards;
    this.self = NodeActors.endpoint(context.getSystem().address());
    Config placement = context.getSystem().settings().config().getConfig("herald.placement");
    Limits limits =
        new Limits(
            placement.getInt("threshold-percent") / PERCENT,
            placement.getInt("moves-max"),
            placement.getInt("idle-load"),
            placement.getInt("rest-rounds"),
            leadership.shards());
    this.rule = new PlacementRule(limits);
    this.loads = new ShardLoads();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof NodeLoad report) {
      reports.put(report.node(), report.loads());
    } else if (command instanceof TransferShard transfer) {
      onTransferShard(transfer);
    } else if (command == Tick.REPORT) {
      onReport();
    } else if (command == Tick.ROUND) {
      onRound();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void onTransferShard(TransferShard transfer) {
    if (leadership
        .leader(transfer.shard())
        .filter(now -> now.epoch() == transfer.epoch())
        .isEmpty()) {
      return;
    }
    var unused =
        leadership
            .transfer(transfer.shard(), Endpoint.parse(transfer.to()))
            .exceptionally(
                failure -> {
                  Throwable cause =
                      failure instanceof CompletionException ? failure.getCause() : failure;
                  LOG.info("Not rebalancing: {}", cause.getMessage());
                  return null;
                });
  }

  private void onReport() {
    if (acceptsShards.getAsBoolean()) {
      NodeLoad report = new NodeLoad(self, ownLoads.get());
      leaderOf(BALANCING_SHARD).ifPresent(node -> balancerOn(node).tell(report));
    }
  }

  /** Moves nothing while a node is joining, leaving or silent, or while a shard has no leader. */
  private void onRound() {
    Map<Integer, Double> measured = new HashMap<>();
    reports.values().forEach(measured::putAll);
    loads.observe(measured);
    Map<String, Set<Integer>> nodes = new TreeMap<>();
    reports.keySet().forEach(node -> nodes.put(node, new TreeSet<>()));
    reports.clear();
    boolean isStable = nodes.keySet().equals(nodesBefore);
    nodesBefore = nodes.keySet();
    List<Optional<Leadership.Leader>> leaders =
        IntStream.range(0, leadership.shards()).mapToObj(leadership::leader).toList();
    if (!isStable
        || !leaderOf(BALANCING_SHARD).equals(Optional.of(self))
        || !leaders.stream()
            .allMatch(each -> each.isPresent() && nodes.containsKey(node(each.get())))) {
      return;
    }
    loads.shards().forEach(shard -> nodes.get(node(leaders.get(shard).orElseThrow())).add(shard));
    List<Move> moves = rule.round(nodes, loads::of);
    if (!moves.isEmpty()) {
      LOG.info("{}", reason(moves, nodes));
    }
    for (Move move : moves) {
      long epoch = leaders.get(move.shard()).orElseThrow().epoch();
      balancerOn(move.from()).tell(new TransferShard(move.shard(), epoch, move.to()));
    }
  }

  private Optional<String> leaderOf(int shard) {
    return leadership.leader(shard).map(LoadBalancer::node);
  }

  private static String node(Leadership.Leader leader) {
    return leader.node().toString();
  }

  private ActorRef<Command> balancerOn(String node) {
    ActorSystem<?> system = getContext().getSystem();
    String address = NodeActors.address(system.address(), Endpoint.parse(node)).toString();
    return NodeActors.on(system, address, NAME);
  }

  private String reason(List<Move> moves, Map<String, Set<Integer>> before) {
    String moving =
        moves.stream()
            .map(move -> move.shard() + " (" + Math.round(move.load()) + "/s) to " + move.to())
            .collect(joining(", "));
    String uneven =
        before.entrySet().stream()
            .map(each -> each.getKey() + " has " + load(each.getValue()) + "/s")
            .collect(joining(", "));
    return "moving shards of partitions: " + moving + ", because " + uneven;
  }

  private long load(Set<Integer> shards) {
    return Math.round(shards.stream().mapToDouble(loads::of).sum());
  }
}
