package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import io.herald.broker.api.Countdown;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.TopicRequest;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.Backoff;
import io.herald.common.text.GoDuration;
import io.herald.config.TopicSettings;
import io.herald.lookup.announce.Listing;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finishes importing the channels, settings and paused state of a new {@link Topic}, which is this
 * actor's parent. A new topic inherits these from nsqlookupds and independent nodes. If some of
 * those servers did not respond when the topic was created, this actor keeps querying them.
 *
 * <p>Meanwhile, the topic has the setting {@link TopicSettings#discovering}: partitions delete
 * nothing, and every new durable channel starts at the oldest message. While a node is reachable
 * but has not responded, {@link TopicSettings#holdsDelivery} stays set too.
 *
 * <p>The {@code discovering} setting is stored, so discovery resumes after a crash or failover. The
 * setting is removed only after all partitions have confirmed their channels. If only the paused
 * state is missing, the actor retries just a few times, because an old nsqd may have been retired.
 *
 * <pre>
 * query ──► adopt what is new ──► complete, or out of time? ──► remove the setting ──► stop
 *   ▲                                      │ no
 *   └─────────────── backoff ──────────────┘
 * </pre>
 */
final class ChannelDiscovery extends AbstractOnMessageBehavior<ChannelDiscovery.Command> {
  sealed interface Command {}

  /** A channel was deleted here. It must not be re-created even if an nsqlookupd still lists it. */
  record ChannelDeleted(ChannelName channel) implements Command {}

  private record Listed(Listing listing) implements Command {}

  private record Adopted(Listing listing, Optional<Throwable> failure) implements Command {}

  private enum Step implements Command {
    QUERY,
    FINISH,
    FINISHED
  }

  private static final Logger LOG = LoggerFactory.getLogger(ChannelDiscovery.class);
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(15));
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(30);
  private static final int DELETED_MAX = 1000;
  private static final int PAUSE_RETRIES_MAX = 3;

  private final TimerScheduler<Command> timers;
  private final TopicName name;
  private final ActorRef<TopicProtocol.Command> topic;
  private final KnownChannels known;
  private final long startedNanos = NodeClock.monotonicNanos();
  private final Set<ChannelName> deleted = new HashSet<>();
  private final Set<ChannelName> logged;

  private int retries;
  private boolean hasWarned;
  private int pauseRetries;

  private ChannelDiscovery(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      TopicName name,
      ActorRef<TopicProtocol.Command> topic,
      KnownChannels known,
      Set<ChannelName> existing) {
    super(context);
    this.timers = timers;
    this.name = name;
    this.topic = topic;
    this.known = known;
    this.logged = new HashSet<>(existing);
  }

  /** {@code first} is the result of the query at the topic's creation; empty after a restart. */
  static Behavior<Command> create(
      TopicName name,
      ActorRef<TopicProtocol.Command> topic,
      KnownChannels known,
      Optional<Listing> first,
      Set<ChannelName> existing) {
    return Behaviors.setup(
        context -> {
          context.getSelf().tell(first.<Command>map(Listed::new).orElse(Step.QUERY));
          return Behaviors.withTimers(
              timers -> new ChannelDiscovery(context, timers, name, topic, known, existing));
        });
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command == Step.QUERY) {
      getContext()
          .pipeToSelf(
              known.retry(name),
              (listing, failure) ->
                  new Listed(listing == null ? Listing.incomplete(failure.toString()) : listing));
    } else if (command instanceof Listed listed) {
      onListed(listed.listing());
    } else if (command instanceof Adopted outcome) {
      onAdopted(outcome.listing(), outcome.failure());
    } else if (command instanceof ChannelDeleted gone) {
      if (deleted.size() < DELETED_MAX) {
        deleted.add(gone.channel());
      }
    } else if (command == Step.FINISH) {
      finish();
    } else if (command == Step.FINISHED) {
      return Behaviors.stopped();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void onListed(Listing listing) {
    Set<ChannelName> channels = new TreeSet<>(listing.channels());
    channels.removeAll(deleted);
    if (logged.addAll(channels)) {
      LOG.info("topic {}: adopting the channels {} from other servers", name, channels);
    }
    ActorRef<Command> self = getContext().getSelf();
    ask(
        new AdoptChannels(name, channels, listing.values(), listing.holdsDelivery()),
        failure -> self.tell(new Adopted(listing, failure)));
  }

  private void onAdopted(Listing listing, Optional<Throwable> failure) {
    Set<String> problems = new TreeSet<>(listing.problems());
    failure.ifPresent(it -> problems.add("cannot store the channels: " + it.getMessage()));
    if (listing.holdsDelivery()) {
      retries = 0; // retry soon, because delivery waits for this discovery
    }
    boolean isOutOfTime =
        NodeClock.monotonicNanos() - startedNanos >= known.retryTimeout().toNanos();
    if (problems.isEmpty()) {
      onChannelsComplete(listing.pauseProblems(), isOutOfTime);
    } else if (isOutOfTime) {
      LOG.warn(
          "topic {}: stopped looking for its channels after {} ({}). A channel that is still"
              + " missing gets only new messages, unless you seek it to the oldest one",
          name,
          GoDuration.format(known.retryTimeout()),
          String.join("; ", problems));
      finish();
    } else {
      retry(problems);
    }
  }

  private void onChannelsComplete(Set<String> pauseProblems, boolean isOutOfTime) {
    if (!pauseProblems.isEmpty() && pauseRetries < PAUSE_RETRIES_MAX && !isOutOfTime) {
      retries = pauseRetries == 0 ? 0 : retries;
      pauseRetries++;
      queryLater();
      return;
    }
    if (!pauseProblems.isEmpty()) {
      LOG.warn(
          "topic {}: found its channels, but could not read their paused state ({})."
              + " If the topic or a channel is paused on those servers, pause it here too",
          name,
          String.join("; ", new TreeSet<>(pauseProblems)));
    } else if (hasWarned) {
      LOG.info("topic {}: all its channels are known now", name);
    }
    finish();
  }

  private void retry(Set<String> problems) {
    if (!hasWarned) {
      hasWarned = true;
      LOG.warn(
          "topic {}: its channels and settings may be incomplete ({}). Retrying for up to"
              + " {}; until then, it keeps all messages for channels that are found late",
          name,
          String.join("; ", problems),
          GoDuration.format(known.retryTimeout()));
    }
    queryLater();
  }

  private void queryLater() {
    timers.startSingleTimer(Step.QUERY, BACKOFF.delay(retries++));
  }

  /** Removes the {@code discovering} setting, and retries until all partitions have confirmed. */
  private void finish() {
    timers.startSingleTimer(Step.FINISH, CHANGE_TIMEOUT);
    ActorRef<Command> self = getContext().getSelf();
    ask(
        new ConfigChange(Optional.empty(), TopicSettings.discovering(false)),
        failure -> {
          if (failure.isEmpty()) {
            self.tell(Step.FINISHED);
          }
        });
  }

  /**
   * Sends a change to the topic. {@code next} gets the failure, if any, and runs in another actor.
   */
  private void ask(TopicRequest change, Consumer<Optional<Throwable>> next) {
    ActorRef<StatusReply<PartitionResults>> answered =
        getContext()
            .spawnAnonymous(
                Countdown.one(
                    reply ->
                        next.accept(
                            reply.isError() ? Optional.of(reply.getError()) : Optional.empty())));
    topic.tell(
        new TopicProtocol.Ask(
            change,
            getContext().spawnAnonymous(ReplyCollector.create(true, CHANGE_TIMEOUT, answered))));
  }
}
