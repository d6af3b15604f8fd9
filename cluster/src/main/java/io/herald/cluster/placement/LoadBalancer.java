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
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import io.herald.common.concurrent.Failures;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves shards to less loaded nodes, with any shared store. Every node runs a balancer, which
 * reports its shards to the coordinator: the leader of the lowest-numbered shard that has a leader.
 * The coordinator applies the {@link PlacementRule} once per round, and asks the shards' leaders to
 * transfer them.
 *
 * <p>The balancer has no durable state, and a lost message only postpones a move.
 */
public final class LoadBalancer extends AbstractOnMessageBehavior<LoadBalancer.Command> {
  public sealed interface Command {}

  /**
   * Sent twice per round by each node that accepts shards.
   *
   * @param loads by shard, in messages per second
   * @param candidates the {@link Leadership#candidates} of each shard that it leads
   */
  record NodeLoad(String node, Map<Integer, Double> loads, Map<Integer, List<String>> candidates)
      implements Command, NodeMessage {}

  /**
   * Asks a shard's leader to transfer the shard, unless the leader epoch has changed. If the
   * transfer succeeds, that node then requests the transfers in {@code next}.
   */
  record TransferShard(int shard, long epoch, String to, Optional<List<Transfer>> next)
      implements Command, NodeMessage {}

  record Transfer(int shard, long epoch, String from, String to) {}

  /** The outcome of a transfer; {@code failure} is null if the shard has moved. */
  private record TransferEnded(List<Transfer> next, Throwable failure) implements Command {}

  private enum Tick implements Command {
    REPORT,
    ROUND
  }

  private static final Logger LOG = LoggerFactory.getLogger(LoadBalancer.class);
  private static final String NAME = "herald-load-balancer";

  private static final double PERCENT = 100;

  private final Leadership leadership;
  private final Supplier<Map<Integer, Double>> ownLoads;
  private final TransferDamper damper;
  private final String self;
  private final BalancingRounds rounds;
  private int runningTransfers;

  /**
   * Starts the balancer of a node.
   *
   * @param ownLoads supplies the loads of this node's shards, in messages per second
   * @param round the time between two decisions
   */
  public static void start(
      ActorSystem<?> system,
      Leadership leadership,
      Supplier<Map<Integer, Double>> ownLoads,
      TransferDamper damper,
      Duration round) {
    Behavior<Command> balancer =
        Behaviors.withTimers(
            timers -> {
              timers.startTimerWithFixedDelay(
                  Tick.REPORT, Tick.REPORT, Duration.ZERO, round.dividedBy(2));
              timers.startTimerWithFixedDelay(Tick.ROUND, round);
              return Behaviors.setup(
                  context -> new LoadBalancer(context, leadership, ownLoads, damper));
            });
    NodeActors.start(system, balancer, NAME, Props.empty());
  }

  private LoadBalancer(
      ActorContext<Command> context,
      Leadership leadership,
      Supplier<Map<Integer, Double>> ownLoads,
      TransferDamper damper) {
    super(context);
    this.leadership = leadership;
    this.ownLoads = ownLoads;
    this.damper = damper;
    this.self = NodeActors.endpoint(context.getSystem().address());
    Config placement = context.getSystem().settings().config().getConfig("herald.placement");
    IntFunction<Limits> limits =
        shards ->
            new Limits(
                placement.getInt("threshold-percent") / PERCENT,
                placement.getInt("moves-max"),
                placement.getInt("idle-load"),
                placement.getInt("rest-rounds"),
                shards);
    this.rounds = new BalancingRounds(limits, !leadership.spreadsEmptyShards());
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof NodeLoad report) {
      rounds.report(report.node(), report.loads(), report.candidates());
    } else if (command instanceof TransferShard transfer) {
      onTransferShard(transfer);
    } else if (command instanceof TransferEnded ended) {
      onTransferEnded(ended);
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
    if (transfer.shard() < leadership.shards()
        && leadership
            .leader(transfer.shard())
            .filter(now -> now.epoch() == transfer.epoch())
            .isPresent()) {
      getContext()
          .pipeToSelf(
              leadership.transfer(transfer.shard(), Endpoint.parse(transfer.to())),
              (done, failure) -> new TransferEnded(transfer.next().orElse(List.of()), failure));
      runningTransfers++;
    }
  }

  private void onTransferEnded(TransferEnded ended) {
    runningTransfers = Math.max(0, runningTransfers - 1); // this actor may have restarted
    Throwable failure = ended.failure();
    if (failure != null) {
      Throwable cause = Failures.unwrap(failure);
      LOG.info("Not rebalancing: {}", cause.getMessage());
    } else if (!ended.next().isEmpty()) {
      request(ended.next());
    }
  }

  /**
   * Reports this node's load to the coordinator. No report is sent during a transfer, because a
   * slow transfer would look like a failure, and the coordinator would move a second shard.
   */
  private void onReport() {
    if (runningTransfers > 0 || !leadership.acceptsShards() || !damper.mayBalance()) {
      return;
    }
    List<Optional<String>> leaders = nodes(leaders());
    Map<Integer, List<String>> candidates = new HashMap<>();
    for (int shard = 0; shard < leaders.size(); shard++) {
      if (leaders.get(shard).equals(Optional.of(self))) {
        candidates.put(
            shard, leadership.candidates(shard).stream().map(Endpoint::toString).toList());
      }
    }
    var report = new NodeLoad(self, ownLoads.get(), candidates);
    coordinator(leaders).ifPresent(node -> balancerOn(node).tell(report));
  }

  private void onRound() {
    List<Optional<Leadership.Leader>> leaders = leaders();
    List<Optional<String>> nodes = nodes(leaders);
    var decision =
        rounds.end(nodes, coordinator(nodes).equals(Optional.of(self)) && damper.mayBalance());
    if (!decision.chains().isEmpty()) {
      LOG.info("{}", reason(decision));
    }
    for (List<Move> chain : decision.chains()) {
      request(chain.stream().map(move -> transfer(move, leaders)).toList());
    }
  }

  private static Transfer transfer(Move move, List<Optional<Leadership.Leader>> leaders) {
    long epoch = leaders.get(move.shard()).orElseThrow().epoch();
    return new Transfer(move.shard(), epoch, move.from(), move.to());
  }

  private void request(List<Transfer> chain) {
    Transfer first = chain.get(0);
    List<Transfer> next = List.copyOf(chain.subList(1, chain.size()));
    balancerOn(first.from())
        .tell(new TransferShard(first.shard(), first.epoch(), first.to(), Optional.of(next)));
  }

  private List<Optional<Leadership.Leader>> leaders() {
    return IntStream.range(0, leadership.shards()).mapToObj(leadership::leader).toList();
  }

  private static List<Optional<String>> nodes(List<Optional<Leadership.Leader>> leaders) {
    return leaders.stream().map(each -> each.map(leader -> leader.node().toString())).toList();
  }

  private static Optional<String> coordinator(List<Optional<String>> leaders) {
    return leaders.stream().flatMap(Optional::stream).findFirst();
  }

  private ActorRef<Command> balancerOn(String node) {
    ActorSystem<?> system = getContext().getSystem();
    String address = NodeActors.address(system.address(), Endpoint.parse(node)).toString();
    return NodeActors.on(system, address, NAME);
  }

  private static String reason(BalancingRounds.Decision decision) {
    List<Move> moves = decision.chains().stream().flatMap(List::stream).toList();
    String moving =
        moves.stream()
            .map(move -> move.shard() + " (" + Math.round(move.load()) + "/s) to " + move.to())
            .collect(joining(", "));
    String uneven =
        moves.stream()
            .flatMap(move -> Stream.of(move.from(), move.to()))
            .distinct()
            .map(
                node -> node + " has " + Math.round(decision.nodeLoads().get(node)) + " messages/s")
            .collect(joining(", "));
    return "rebalancing shards: " + moving + ", because " + uneven;
  }
}
