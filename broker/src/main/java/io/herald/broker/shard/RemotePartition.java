package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Reserve;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Subscribe;
import io.herald.broker.api.Subscriber;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.routing.MessageCounts;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A local proxy for a partition on another node. Appends go through an {@link AppendWindow}, so
 * that every publisher gets a reply even if the other node fails. Each subscription gets a {@link
 * RemoteConsumer}. Other commands are forwarded.
 *
 * <p>Stops soon after its {@link TopicGateway} has dropped the partition, and persists nothing.
 */
public final class RemotePartition extends AbstractOnMessageBehavior<PartitionProtocol.Command> {
  private static final Duration DEADLINE_CHECK = Duration.ofMillis(250);

  /** The maximum size of a batch of appends. It is far below the transport's frame size limit. */
  private static final int BATCH_BYTES_MAX = 256 << 10;

  /** Tells the proxy to stop once its pending appends have replies, and gives the reason. */
  enum End implements PartitionProtocol.Command {
    /** The partition has stopped or is unused. Its node is alive, and replies to every append. */
    ORDERLY,
    /** The partition has been replaced, or cannot be reached. Its node may be dead. */
    LOST
  }

  private record Answered(AppendReply reply) implements PartitionProtocol.Command {}

  /** The grace period for late replies from a stopped partition has expired. */
  private enum LateRepliesExpired implements PartitionProtocol.Command {
    INSTANCE
  }

  private enum AppendTick implements PartitionProtocol.Command {
    INSTANCE
  }

  /** Sent to self when a batch begins, so that the appends in the mailbox can still join it. */
  private enum SendBatch implements PartitionProtocol.Command {
    INSTANCE
  }

  private final int index;
  private final ActorRef<PartitionProtocol.Command> partition;
  private final BooleanSupplier isDeleted;
  private final RemoteSettings settings;
  private final AppendWindow appends;
  private final TimerScheduler<PartitionProtocol.Command> timers;
  private final List<Append> batch = new ArrayList<>();
  private long batchBytes;
  private boolean isGone;

  private RemotePartition(
      ActorContext<PartitionProtocol.Command> context,
      TimerScheduler<PartitionProtocol.Command> timers,
      int index,
      ActorRef<PartitionProtocol.Command> partition,
      BooleanSupplier isDeleted) {
    super(context);
    this.isDeleted = isDeleted;
    context.setLoggerName(RemotePartition.class);
    this.timers = timers;
    this.index = index;
    this.partition = partition;
    this.settings = RemoteSettings.of(context.getSystem().settings().config());
    ActorRef<AppendReply> answers = context.messageAdapter(AppendReply.class, Answered::new);
    this.appends = new AppendWindow(settings, answers, this::addToBatch);
  }

  /** Creates the proxy; {@code isDeleted} is thread-safe, and says whether the topic is gone. */
  static Behavior<PartitionProtocol.Command> create(
      int index, ActorRef<PartitionProtocol.Command> partition, BooleanSupplier isDeleted) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> new RemotePartition(context, timers, index, partition, isDeleted)));
  }

  /**
   * When this actor stops for any reason, fails each in-flight append or returns it for a retry.
   */
  @Override
  public Behavior<PartitionProtocol.Command> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      appends.partitionGone(
          isDeleted.getAsBoolean(),
          isGone
              ? "the partition on " + node() + " has stopped or is unreachable"
              : "the connection to " + node() + " was closed");
    }
    return Behaviors.unhandled();
  }

  @Override
  public Behavior<PartitionProtocol.Command> onMessage(PartitionProtocol.Command command) {
    if (command instanceof Append append) {
      onAppend(append);
    } else if (command == SendBatch.INSTANCE) {
      sendBatch();
    } else if (command instanceof Answered answered) {
      appends.answered(answered.reply(), NodeClock.monotonicNanos());
      return isGone && appends.isEmpty() ? Behaviors.stopped() : this;
    } else if (command instanceof Subscribe subscribe) {
      getContext()
          .spawnAnonymous(
              RemoteConsumer.create(settings.subscribeRetry(), index, partition, subscribe),
              DispatcherSelector.sameAsParent());
    } else if (command == AppendTick.INSTANCE) {
      onTick();
      return isGone && appends.isEmpty() ? Behaviors.stopped() : this;
    } else if (command instanceof End how) {
      return onEnd(how);
    } else if (command == LateRepliesExpired.INSTANCE) {
      return Behaviors.stopped();
    } else {
      partition.tell(command);
    }
    return this;
  }

  private void onAppend(Append append) {
    if (isGone) {
      append.redirect();
      return;
    }
    if (!timers.isTimerActive(AppendTick.INSTANCE)) {
      timers.startTimerWithFixedDelay(AppendTick.INSTANCE, DEADLINE_CHECK);
    }
    appends.add(append, NodeClock.monotonicNanos());
  }

  /** Batches appends, because each inter-node message costs a TLS record and a system call. */
  private void addToBatch(Append append) {
    int bytes = AppendWindow.bytesOf(append);
    if (batchBytes + bytes > BATCH_BYTES_MAX) {
      sendBatch();
    }
    if (batch.isEmpty()) {
      getContext().getSelf().tell(SendBatch.INSTANCE);
    }
    batch.add(append);
    batchBytes += bytes;
  }

  private void sendBatch() {
    if (!batch.isEmpty()) {
      partition.tell(new PartitionProtocol.Appends(List.copyOf(batch)));
      batch.clear();
      batchBytes = 0;
    }
  }

  private void onTick() {
    appends.expire(
        NodeClock.monotonicNanos(),
        "no response from " + node() + " within " + Timeouts.APPEND.toSeconds() + " s");
    if (appends.isEmpty()) {
      timers.cancel(AppendTick.INSTANCE);
    }
  }

  /**
   * Ends the subscriptions, and stops this proxy once the in-flight appends have replies. The other
   * node replies even after the partition has stopped, so those replies may still be on their way.
   */
  private Behavior<PartitionProtocol.Command> onEnd(End how) {
    isGone = true;
    endSubscriptions();
    appends.returnWaiting();
    if (appends.isEmpty()) {
      return Behaviors.stopped();
    }
    if (how == End.LOST) {
      timers.startSingleTimer(LateRepliesExpired.INSTANCE, settings.lateAnswers());
    }
    return this;
  }

  /** Ends all subscriptions. Their connections resubscribe immediately. */
  private void endSubscriptions() {
    getContext().getChildren().forEach(getContext()::stop);
  }

  private String node() {
    return NodeActors.endpoint(partition.path().address());
  }

  /**
   * Connects a local client to a channel on another node, forwarding messages in both directions.
   * It also detects messages lost between the nodes, because a lost RDY, for example, would stall
   * the consumer forever. This actor and the channel count their messages, and {@link RemoteWatch}
   * compares the totals per node. If the totals differ, this actor checks its own counts. On a
   * mismatch, the client's connection resubscribes, and in-flight messages are redelivered.
   *
   * <pre>
   *            ◄── Subscribed, Deliver, … ──               ◄── the same ──
   * connection                              RemoteConsumer                  channel
   *            ── Settle, Unsubscribe ──►                  ── the same, Check ──►
   * </pre>
   *
   * <p>The channel sends everything to one actor reference, because that is the only way to
   * preserve order. This actor therefore accepts three message types.
   */
  static final class RemoteConsumer extends AbstractOnMessageBehavior<Object> {
    private enum Event {
      UNCONFIRMED,
      UNBALANCED,
      CHANNEL_GONE
    }

    private final int index;
    private final ActorRef<PartitionProtocol.Command> partition;
    private final Subscribe subscription;
    private final ActorRef<ConnectionMessage> connection;
    private final long id;
    private final MessageCounts messages;
    private final TimerScheduler<Object> timers;
    private ActorRef<ChannelProtocol.Command> channel; // null until subscribed
    private boolean hasEnded; // if true, stopping must not trigger a resubscription

    private RemoteConsumer(
        ActorContext<Object> context,
        TimerScheduler<Object> timers,
        Duration subscribeRetry,
        int index,
        ActorRef<PartitionProtocol.Command> partition,
        Subscribe subscribe) {
      super(context);
      context.setLoggerName(RemoteConsumer.class);
      Subscriber consumer = subscribe.consumer();
      this.index = index;
      this.partition = partition;
      this.connection = consumer.connection();
      this.id = consumer.id();
      this.messages = MessageCounts.ofConsumer(id, index);
      this.timers = timers;
      this.subscription =
          new Subscribe(
              subscribe.channel(), subscribe.partition(), consumer.at(context.getSelf().narrow()));
      context.watch(connection);
      partition.tell(subscription);
      timers.startTimerWithFixedDelay(Event.UNCONFIRMED, subscribeRetry);
    }

    static Behavior<Object> create(
        Duration subscribeRetry,
        int index,
        ActorRef<PartitionProtocol.Command> partition,
        Subscribe subscribe) {
      return Behaviors.setup(
          context ->
              Behaviors.withTimers(
                  timers ->
                      new RemoteConsumer(
                          context, timers, subscribeRetry, index, partition, subscribe)));
    }

    /** Makes the connection resubscribe, regardless of why this actor stopped. */
    @Override
    public Behavior<Object> onSignal(Signal signal) {
      if (signal instanceof Terminated) { // the connection has stopped
        return ended();
      } else if (signal == PostStop.instance()) {
        if (channel != null) {
          RemoteWatch.unwatch(getContext(), channel);
        }
        if (!hasEnded) {
          connection.tell(new ChannelMoved(index, getContext().getSelf().narrow()));
        }
      }
      return Behaviors.unhandled();
    }

    /** Stops without notifying the connection. */
    private Behavior<Object> ended() {
      hasEnded = true;
      return Behaviors.stopped();
    }

    @Override
    public Behavior<Object> onMessage(Object message) {
      if (message instanceof ChannelProtocol.Command command) {
        return onCommand(command);
      } else if (message instanceof ConnectionMessage fromChannel) {
        return onChannelMessage(fromChannel);
      } else if (message instanceof ChannelProtocol.Checked checked) {
        boolean isComplete = checked.isComplete() && checked.told() == messages.received();
        return isComplete ? this : Behaviors.stopped();
      } else if (message == Event.UNCONFIRMED) {
        partition.tell(subscription);
        return this;
      } else if (message == Event.UNBALANCED) {
        channel.tell(
            new ChannelProtocol.Check(id, messages.sent(), getContext().getSelf().narrow()));
        return this;
      } else if (message == Event.CHANNEL_GONE) {
        return Behaviors.stopped();
      }
      throw new AssertionError("unhandled " + message);
    }

    private Behavior<Object> onCommand(ChannelProtocol.Command command) {
      if (command instanceof ChannelProtocol.Settle) {
        messages.onSent();
      }
      if (channel != null) {
        channel.tell(command);
      }
      return command instanceof ChannelProtocol.Unsubscribe ? ended() : this;
    }

    private Behavior<Object> onChannelMessage(ConnectionMessage message) {
      if (message instanceof Deliver
          || message instanceof SettleFailed
          || message instanceof ReadySet
          || message instanceof MoreWaits
          || message instanceof Reserve) {
        messages.onReceived();
        connection.tell(message);
      } else if (message instanceof Subscribed subscribed) {
        return onSubscribed(subscribed);
      } else if (message instanceof ChannelMoved) {
        return Behaviors.stopped();
      } else if (message instanceof SubscribeFailed || message == Disconnect.INSTANCE) {
        connection.tell(message);
        return ended();
      } else {
        throw new AssertionError("unhandled " + message);
      }
      return this;
    }

    /**
     * Handles the channel's confirmation of the subscription. A second confirmation means that the
     * channel received the request twice, and has reset the subscription.
     */
    private Behavior<Object> onSubscribed(Subscribed subscribed) {
      if (channel != null) {
        boolean isUnused = messages.sent() == 0 && channel.equals(subscribed.channel());
        return isUnused ? this : Behaviors.stopped();
      }
      channel = subscribed.channel();
      timers.cancel(Event.UNCONFIRMED);
      ActorRef<Object> self = getContext().getSelf();
      RemoteWatch.watchWith(
          getContext(), channel, Event.CHANNEL_GONE, messages, () -> self.tell(Event.UNBALANCED));
      connection.tell(new Subscribed(index, self.narrow(), subscribed.timeoutMillis()));
      return this;
    }
  }
}
