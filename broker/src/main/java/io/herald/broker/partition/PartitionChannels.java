package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.AskPattern;
import akka.pattern.StatusReply;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.Countdown;
import io.herald.broker.api.NeededMessages;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicOutline;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.channel.Channel;
import io.herald.broker.channel.ChannelSpec;
import io.herald.broker.request.AskPaused;
import io.herald.broker.request.AskPaused.Paused;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change.ConfigChange;
import io.herald.broker.request.Change.DeleteChannel;
import io.herald.broker.request.Change.MigratePause;
import io.herald.broker.request.PartitionOffset;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.Ownership;
import io.herald.config.ChannelSettings;
import io.herald.config.NodeClock;
import io.herald.config.OrderBy;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Manages the channels of a partition and how far they may read. While the topic is paused or has
 * no channel, messages are held back; a new channel starts with the first held message or the next
 * published one. While the topic is still discovering its channels, all messages are kept, and a
 * new durable channel starts with the oldest one. Part of the actor {@link TopicPartition}.
 */
final class PartitionChannels {
  private static final long NOT_HELD = -1;
  private static final Duration NEEDED_LIMIT = Duration.ofSeconds(10);
  private static final Duration PAUSED_QUERY_TIMEOUT = Duration.ofSeconds(2);

  private final ActorContext<PartitionProtocol.Command> context;
  private final TopicContext shared;
  private final PartitionId id;
  private final PartitionLog log;
  private final Ownership ownership;
  private final ActorRef<TopicProtocol.Command> topic;
  private final TopicStats stats;
  private final LongSupplier registryVersion;
  private final Set<ChannelName> wanted;
  private final Map<ChannelName, PartitionChannel> channels = new TreeMap<>();
  private final Map<ChannelName, Boolean> ephemeralPauses = new HashMap<>();
  private final boolean isOrdered;
  private long revision; // the latest topic revision that this partition has seen
  private TopicConfig config;
  private boolean isPaused;
  private long heldFrom = NOT_HELD; // messages at or after this offset are held back
  private boolean isEnding;
  private boolean awaitsDeletion; // an ephemeral topic has lost its last channel
  private long checkedRegistryVersion = -1;

  PartitionChannels(
      PartitionLog log,
      Ownership ownership,
      ActorRef<TopicProtocol.Command> topic,
      TopicOutline outline) {
    this.context = log.context;
    this.shared = log.shared;
    this.id = log.id;
    this.log = log;
    this.ownership = ownership;
    this.topic = topic;
    this.stats = shared.stats().topic(id.topic());
    this.registryVersion = shared.listener().registryVersion();
    this.revision = outline.revision();
    this.wanted = outline.channels();
    this.isOrdered = outline.isOrdered();
    this.isPaused = outline.paused();
    this.config = outline.config();
    log.configure(TopicSettings.of(config.topic().byName()));
    stats.paused(outline.paused());
    stats.ordered(isOrdered);
  }

  /**
   * Starts the topic's channels after the log has been read, and removes channels that no longer
   * exist. An outline from a deposed leader of the topic may lack new channels and list deleted
   * ones, so it is ignored.
   *
   * @param ready runs when the start of each channel has been stored; otherwise a channel could
   *     miss messages after a crash
   */
  void start(Runnable ready) {
    ManifestState manifest = log.manifest();
    heldFrom =
        manifest.heldFrom() == NOT_HELD
            ? NOT_HELD
            : Math.max(manifest.heldFrom(), manifest.droppedTo());
    boolean isStale = ownership.epoch() != 0 && revision < manifest.revision();
    revision = isStale ? manifest.revision() : revision;
    manifest
        .channels()
        .forEach(
            (name, startOffset) -> {
              if (isStale || wanted.contains(name)) {
                run(name, startOffset, 0);
              } else {
                channels.put(name, new PartitionChannel(startOffset));
                forget(name);
              }
            });
    openAll(
        wanted.stream().filter(name -> !isStale && !channels.containsKey(name)).toList(), ready);
    hold();
  }

  private void openAll(List<ChannelName> names, Runnable ready) {
    long startOffset = isDiscovering() ? Math.min(log.firstKept(), releasedTo()) : releasedTo();
    names.forEach(name -> channels.put(name, new PartitionChannel(startOffset)));
    Runnable opened =
        () -> {
          names.forEach(name -> opened(name, startOffset, 0));
          ready.run();
        };
    List<ManifestEvent> events = new ArrayList<>();
    names.stream()
        .filter(name -> !isVolatile(name))
        .forEach(name -> events.add(new ManifestEvent.ChannelOpened(name, startOffset, revision)));
    if (events.isEmpty()) {
      opened.run();
    } else {
      store(events, opened);
    }
  }

  /** The offset below which channels may read messages. */
  long releasedTo() {
    return isHeld() ? heldFrom : log.tail();
  }

  /**
   * The offset from which a channel that does not exist yet may need messages. Housekeeping asks
   * for it even before the manifest is recovered.
   */
  private long keptForNewChannels() {
    return isDiscovering() ? Math.min(log.firstOffset(), releasedTo()) : releasedTo();
  }

  private boolean isDiscovering() {
    return !id.topic().isEphemeral() && TopicSettings.of(config.topic().byName()).discovering();
  }

  private boolean isHeld() {
    return heldFrom != NOT_HELD;
  }

  /**
   * The offset below which all channels have finished all messages and will not need them again.
   */
  long finishedTo() {
    long lowest = keptForNewChannels();
    for (PartitionChannel channel : channels.values()) {
      lowest = Math.min(lowest, channel.finishedTo());
    }
    return lowest;
  }

  /** The messages that the channels still need; fails if a channel cannot reply now. */
  CompletionStage<NeededMessages> needed() {
    CompletionStage<NeededMessages> needed =
        CompletableFuture.completedFuture(NeededMessages.from(keptForNewChannels()));
    for (PartitionChannel channel : channels.values()) {
      if (!channel.isRunning() || !channel.hasActor()) {
        return CompletableFuture.failedFuture(
            new IllegalStateException("a channel is being opened or closed"));
      }
      CompletionStage<NeededMessages> more =
          AskPattern.ask(
              channel.actor,
              ChannelProtocol.GetNeeded::new,
              NEEDED_LIMIT,
              context.getSystem().scheduler());
      needed = needed.thenCombine(more, NeededMessages::and);
    }
    return needed;
  }

  List<String> persistenceIds() {
    List<String> ids = new ArrayList<>();
    channels.forEach((name, channel) -> ids.addAll(persistenceIds(name, channel)));
    return ids;
  }

  void tailAdvanced(MessageBatch batch) {
    long version = registryVersion.getAsLong();
    if (version != checkedRegistryVersion) { // the topic may have been removed from the registry
      checkedRegistryVersion = version;
      shared.listener().published(id.topic(), this::names);
    }
    if (!isHeld()) {
      ChannelProtocol.TailAdvanced advanced = new ChannelProtocol.TailAdvanced(batch, log.tail());
      channels.values().forEach(channel -> channel.tell(advanced));
    }
  }

  void open(ChannelName name, List<PartitionOffset> from, Consumer<StatusReply<Done>> done) {
    open(name, from, releasedTo(), done);
  }

  /**
   * Opens a channel, after waiting for the deletion of a channel with the same name if necessary.
   *
   * @param next the next offset for channels at the time this channel was requested
   */
  private void open(
      ChannelName name, List<PartitionOffset> from, long next, Consumer<StatusReply<Done>> done) {
    if (isEnding) {
      done.accept(StatusReply.error(ending()));
      return;
    }
    PartitionChannel known = channels.get(name);
    boolean isInHistory = !from.isEmpty();
    if (known != null) {
      StatusReply<Done> there =
          isInHistory ? StatusReply.error(BrokerException.channelExists()) : StatusReply.ack();
      known.afterwards(() -> open(name, from, next, done), () -> done.accept(there));
      return;
    }
    boolean isLate = isDiscovering() && !name.isEphemeral();
    long startOffset =
        PartitionOffset.of(id.index(), from)
            .orElse(isLate || isInHistory ? log.firstKept() : Math.max(next, log.firstKept()));
    if (isInHistory && startOffset < log.firstKept()) {
      done.accept(StatusReply.error(log.positionDeleted()));
      return;
    }
    PartitionChannel opening = new PartitionChannel(startOffset);
    channels.put(name, opening);
    Runnable opened =
        () -> {
          opened(name, startOffset, isInHistory ? next : 0);
          done.accept(StatusReply.ack());
        };
    if (name.isEphemeral() && id.index() != 0 && !isInHistory) {
      opening.waiting.add(
          () -> done.accept(isEnding ? StatusReply.error(ending()) : StatusReply.ack()));
      inheritPause(name, () -> opened(name, startOffset, 0));
      return;
    } else if (isVolatile(name)) {
      opened.run();
      return;
    }
    Runnable store =
        () ->
            log.persist(
                List.of(new ManifestEvent.ChannelOpened(name, startOffset, revision)),
                opened,
                () -> {
                  channels.remove(name);
                  if (!isHeld()) { // the last other channel may have been deleted in the meantime
                    hold();
                  }
                  opening.settled(); // waiting callers retry
                  done.accept(
                      StatusReply.error(
                          BrokerException.unknown("the store has not confirmed the channel")));
                });
    if (isInHistory || isLate) {
      // A deleted channel may have started at the same offset. If the node stopped before deleting
      // that channel's cursor, the new channel would resume from it and skip messages.
      log.cleaner().purge(persistenceIds(name, opening), store);
    } else {
      store.run();
    }
  }

  /**
   * Copies an ephemeral channel's pause, which the topic does not store, from the first partition.
   * If that partition is unavailable, it has lost the channel and its pause.
   */
  private void inheritPause(ChannelName name, Runnable next) {
    ActorRef<PartitionProtocol.Command> self = context.getSelf();
    Consumer<StatusReply<PartitionResults>> inherit =
        reply -> {
          if (reply.isSuccess() && reply.getValue().as(Paused.class).get(0).isPaused()) {
            ephemeralPauses.putIfAbsent(name, true); // a request since then takes precedence
          }
          next.run();
        };
    ActorRef<StatusReply<PartitionResults>> answered =
        context.spawnAnonymous(
            Countdown.one(
                reply -> self.tell(new TopicPartition.Resumed(() -> inherit.accept(reply)))));
    topic.tell(
        new TopicProtocol.Ask(
            new AskPaused(name),
            context.spawnAnonymous(ReplyCollector.create(false, PAUSED_QUERY_TIMEOUT, answered))));
  }

  /**
   * The error for requests that need a channel, if the partition is being moved or deleted;
   * otherwise null.
   */
  BrokerException ending() {
    String reason = "partition " + id.index() + " is being moved or deleted";
    return isEnding ? new BrokerException(Reason.NOT_AVAILABLE, reason) : null;
  }

  void openAll(Set<ChannelName> names, Consumer<StatusReply<Done>> done) {
    if (names.isEmpty()) {
      done.accept(StatusReply.ack());
      return;
    }
    long next = releasedTo(); // the first channel releases the messages held for it
    List<StatusReply<Done>> outcomes = new ArrayList<>();
    for (ChannelName name : names) {
      open(
          name,
          List.of(),
          next,
          outcome -> {
            outcomes.add(outcome);
            if (outcomes.size() == names.size()) {
              done.accept(outcomes.stream().filter(StatusReply::isError).findAny().orElse(outcome));
            }
          });
    }
  }

  private void opened(ChannelName name, long startOffset, long replayedTo) {
    PartitionChannel opening = channels.get(name);
    if (isEnding) { // a channel that started now would never be closed
      opening.closing(() -> {});
    } else {
      hold(); // a first channel may start after the messages held for it
      run(name, startOffset, replayedTo);
    }
    opening.settled();
  }

  private void run(ChannelName name, long startOffset, long replayedTo) {
    PartitionChannel channel = new PartitionChannel(startOffset);
    channel.unused.used(log.restores().lastMillis()); // it may have been used after the backup
    channels.put(name, channel);
    ActorRef<ChannelProtocol.Command> actor =
        context.spawnAnonymous(
            Channel.create(
                shared,
                new ChannelSpec(
                    id, name, startOffset, replayedTo, isVolatile(name), isOrdered, log.restores()),
                configured(name),
                channel.progress,
                ownership,
                context.getSelf()),
            DispatcherSelector.sameAsParent());
    context.watchWith(actor, new TopicPartition.ChannelStopped(name));
    channel.running(actor);
    stats.open(name, id.index()); // listed before any caller is notified that it exists
    stats.channel(name).orderBy(orderBy(name));
    actor.tell(readable());
    if (log.manifest().droppedTo() > 0) {
      actor.tell(new ChannelProtocol.Drop(log.manifest().droppedTo()));
    }
    if (!log.lost().isEmpty()) {
      actor.tell(new ChannelProtocol.Lost(log.lost()));
    }
    shared.listener().channelOpened(id.topic(), name);
  }

  private boolean isVolatile(ChannelName name) {
    return name.isEphemeral() || id.topic().isEphemeral();
  }

  /** What a channel is ordered by: its own setting, or the default of an ordered topic. */
  OrderBy orderBy(ChannelName name) {
    return ChannelSettings.of(config.of(name).byName()).effectiveOrderBy(isOrdered);
  }

  private ChannelProtocol.Configured configured(ChannelName name) {
    return new ChannelProtocol.Configured(
        TopicSettings.of(config.topic().byName()), settings(name));
  }

  private ChannelSettings settings(ChannelName name) {
    return ChannelSettings.of(
        name.isEphemeral()
            ? ChannelSettings.pausing(ephemeralPauses.getOrDefault(name, false))
            : config.of(name).byName());
  }

  private List<String> persistenceIds(ChannelName name, PartitionChannel channel) {
    return List.of(
        id.timelinePersistenceId(name, channel.startOffset),
        id.cursorPersistenceId(name, channel.startOffset));
  }

  /** Subscribes a connection, now or when the channel is open; it gets an error if that fails. */
  void subscribe(ChannelName name, Subscriber consumer) {
    if (isEnding) {
      refuse(consumer, "the partition is being moved or deleted");
      return;
    }
    if (awaitsDeletion) { // the consumer would get its OK and then be disconnected
      topic.tell(
          new TopicProtocol.ChannelsGone(id.index())); // the first notification may have been lost
      refuse(consumer, "to deleted topic/channel");
      return;
    }
    PartitionChannel channel = channels.get(name);
    if (channel == null
        && name.isEphemeral()) { // an ephemeral channel does not move with the partition
      String refusal = shared.heap().refusal(id.topic(), 0, 1);
      if (refusal != null) {
        refuse(consumer, refusal);
        return;
      }
      open(name, List.of(), ignored -> {});
      subscribe(name, consumer);
      return;
    } else if (channel == null) {
      consumer.connection().tell(new SubscribeFailed(id.index(), "to deleted topic/channel", true));
      return;
    }
    channel.afterwards(
        () -> subscribe(name, consumer),
        () -> {
          channel.unused.used(NodeClock.millis());
          if (channel.hasActor()) {
            channel.tell(new ChannelProtocol.Subscribe(id.index(), consumer));
          } else {
            refuse(consumer, "the partition is moving");
          }
        });
  }

  private void refuse(Subscriber consumer, String reason) {
    consumer.connection().tell(new SubscribeFailed(id.index(), reason));
  }

  /** The channels that are not being closed. */
  Set<ChannelName> names() {
    return channels.entrySet().stream()
        .filter(channel -> !channel.getValue().isClosing())
        .map(Map.Entry::getKey)
        .collect(Collectors.toUnmodifiableSet());
  }

  /** The channel with this name; null if there is none. */
  PartitionChannel find(ChannelName name) {
    return channels.get(name);
  }

  /**
   * Creates and removes durable channels to match the topic's. An outline can arrive late, after
   * the partition has fetched a newer one at startup. Applying it would remove the channels created
   * since then, along with their messages.
   */
  void agree(TopicOutline outline) {
    if (isEnding || !advanceTo(outline.revision())) {
      return;
    }
    List.copyOf(channels.keySet()).stream()
        .filter(name -> !name.isEphemeral() && !outline.channels().contains(name))
        .forEach(name -> close(name, ignored -> {}));
    Set<ChannelName> present = names(); // a channel that is being closed reopens afterwards
    Set<ChannelName> missing = new TreeSet<>(outline.channels());
    missing.removeAll(present);
    openAll(missing, ignored -> {});
    configure(outline.config());
    if (isPaused() != outline.paused()) {
      pause(outline.paused());
    }
  }

  /** Notes the topic revision of a command; returns false if a later one has been seen. */
  boolean advanceTo(long commandRevision) {
    revision = Math.max(revision, commandRevision);
    return revision == commandRevision;
  }

  boolean isPaused() {
    return isPaused;
  }

  boolean isPaused(ChannelName name) {
    return settings(name).paused().orElse(false);
  }

  TopicConfig config() {
    return config;
  }

  void configure(TopicConfig changed) {
    if (!changed.equals(config)) {
      config = changed;
      log.configure(TopicSettings.of(config.topic().byName()));
      channels.forEach((name, channel) -> channel.tell(configured(name)));
      stats.channels().forEach((name, seen) -> seen.orderBy(orderBy(name)));
    }
  }

  void close(ChannelName name, Consumer<StatusReply<Done>> done) {
    config = config.without(name); // a new channel with this name must not inherit them
    closeWhenRunning(name, done);
  }

  private void closeWhenRunning(ChannelName name, Consumer<StatusReply<Done>> done) {
    PartitionChannel channel = channels.get(name);
    if (channel == null || isEnding) {
      done.accept(StatusReply.error(isEnding ? ending() : BrokerException.noChannel()));
      return;
    }
    channel.afterwards(() -> closeWhenRunning(name, done), () -> close(name, channel, done));
  }

  private void close(ChannelName name, PartitionChannel channel, Consumer<StatusReply<Done>> done) {
    channel.closing(() -> done.accept(StatusReply.ack()));
    if (isVolatile(name)) {
      channel.tell(ChannelProtocol.Close.INSTANCE);
      return;
    }
    log.persist(
        List.of(new ManifestEvent.ChannelClosed(name, revision)),
        () -> channel.tell(ChannelProtocol.Close.INSTANCE),
        () -> channel.tell(ChannelProtocol.Close.INSTANCE)); // the topic has stored the deletion
  }

  /** Called when the channel's actor has stopped, so that its data can be deleted. */
  void stopped(ChannelName name) {
    PartitionChannel channel = channels.get(name);
    if (channel == null) {
      return;
    }
    channel.hasStopped();
    if (channel.isOpening()) { // see restartAll
      long floor = Math.max(channel.startOffset, channel.progress.get());
      opened(name, isVolatile(name) ? floor : channel.startOffset, 0);
      channels
          .get(name)
          .unused
          .used(NodeClock.millis()); // the stored unused-since time may be wrong
      return;
    }
    if (!channel.isClosing()) {
      if (!isEnding) {
        throw new IllegalStateException("channel " + name + " failed"); // the partition restarts
      }
      return;
    }
    if (isVolatile(name)) {
      purged(name);
      return;
    }
    log.cleaner().purge(persistenceIds(name, channel), () -> purged(name));
  }

  private void purged(ChannelName name) {
    PartitionChannel channel = channels.remove(name);
    ephemeralPauses.remove(name);
    if (stats.close(name, id.index())) {
      shared.listener().channelDeleted(id.topic(), name);
    }
    hold();
    channel.settled();
    if (channels.isEmpty()) {
      awaitsDeletion = id.topic().isEphemeral();
      topic.tell(new TopicProtocol.ChannelsGone(id.index()));
    }
  }

  /** Closes an ephemeral channel, unless it has a consumer again. */
  void deserted(ChannelName name) {
    PartitionChannel channel = channels.get(name);
    if (channel != null && channel.isRunning()) {
      channel.closing(() -> {});
      channel.tell(ChannelProtocol.CloseIfUnused.INSTANCE);
    }
  }

  void inUse(ChannelName name) {
    PartitionChannel channel = channels.get(name);
    if (channel != null && channel.isClosing()) {
      channel.stays();
    }
  }

  /**
   * Removes a channel that is in the manifest but not in the topic because its deletion was
   * interrupted.
   */
  private void forget(ChannelName name) {
    channels.get(name).closing(() -> {});
    log.persist(
        List.of(new ManifestEvent.ChannelClosed(name, revision)),
        () -> stopped(name),
        () -> stopped(name));
  }

  void pause(boolean paused) {
    LeadershipLostException.check(ownership); // the next owner may already have queried the topic
    isPaused = paused;
    stats.paused(paused);
    hold();
  }

  void pause(ChannelName name, boolean paused) {
    if (name.isEphemeral()) {
      ephemeralPauses.put(name, paused);
    } else {
      config = config.with(name, ChannelSettings.pausing(paused));
    }
    Optional.ofNullable(channels.get(name)).ifPresent(channel -> channel.tell(configured(name)));
  }

  /** If the request is lost, the cursor keeps the channel paused, and it asks at its next start. */
  void migratePause(ChannelName name) {
    askTopic(new MigratePause(name));
  }

  /**
   * Starts or stops holding messages back, depending on whether the topic is paused and has
   * channels.
   */
  private void hold() {
    boolean hasChannels = !channels.values().stream().allMatch(PartitionChannel::isClosing);
    boolean shouldHold = isPaused || !hasChannels;
    if (shouldHold && !isHeld()) {
      heldFrom = log.tail();
      storeHeld(() -> {});
    } else if (!shouldHold && isHeld()) {
      heldFrom = NOT_HELD;
      storeHeld(() -> {});
      tellReadable();
    }
  }

  /**
   * Releases held messages that are older than the topic's TTL, which a topic without channels
   * would otherwise retain forever. Existing channels receive them and let them expire.
   */
  void expireHeld() {
    long ttlMillis = TopicSettings.of(config.topic().byName()).ttl().toMillis();
    if (!isHeld() || ttlMillis == 0 || isEnding) {
      return;
    }
    long upTo = log.outlivedTo(ttlMillis);
    if (upTo > heldFrom) {
      holdFrom(upTo, () -> {});
    }
  }

  /**
   * Deletes channels that have had no consumer for too long. Only the first partition checks,
   * because consumers subscribe to all.
   */
  void expireUnused(long nowMillis) {
    if (id.index() == 0 && !isEnding && ownership.isValid()) {
      channels.forEach(
          (name, channel) -> {
            if (channel.isRunning() && !isVolatile(name)) {
              expireUnused(name, channel, nowMillis);
            }
          });
    }
  }

  private void expireUnused(ChannelName name, PartitionChannel channel, long nowMillis) {
    ChannelSettings settings = ChannelSettings.of(config.of(name).byName());
    ChannelStats seen = stats.channel(name);
    UnusedChannel.Step step =
        channel.unused.next(settings, seen.clientCount() > 0, nowMillis, NodeClock::mayExpire);
    warnOfExpiry(name, settings, seen.partition(id.index()), step, nowMillis);
    switch (step) {
      case NONE -> {}
      case MARK -> storeUnusedSince(name, Instant.ofEpochMilli(nowMillis));
      case UNMARK -> storeUnusedSince(name, Instant.EPOCH);
      case DELETE -> {
        context
            .getLog()
            .warn(
                "topic {}: deleting channel {} because of its expire-unused setting; it has"
                    + " had no consumer since {}",
                id.topic(),
                name,
                settings.unusedSince());
        askTopic(new DeleteChannel(name));
      }
    }
  }

  /** Warns in the log and the console that a channel is about to expire. */
  private void warnOfExpiry(
      ChannelName name,
      ChannelSettings settings,
      Counts counts,
      UnusedChannel.Step step,
      long nowMillis) {
    long expiresAt =
        step == UnusedChannel.Step.UNMARK ? 0 : UnusedChannel.expiresSoonAt(settings, nowMillis);
    if (expiresAt > 0 && counts.value(Count.EXPIRES) == 0) {
      context
          .getLog()
          .warn(
              "topic {}: channel {} has had no consumer since {}. It will be deleted with"
                  + " its messages at {}, unless a consumer connects or its expire-unused"
                  + " setting changes",
              id.topic(),
              name,
              settings.unusedSince(),
              Instant.ofEpochMilli(expiresAt));
    }
    counts.set(Count.EXPIRES, TimeUnit.MILLISECONDS.toNanos(expiresAt));
  }

  private void storeUnusedSince(ChannelName name, Instant time) {
    askTopic(new ConfigChange(Optional.of(name), ChannelSettings.unusedSince(time)));
  }

  /** Sends a request to the topic. If the request is lost, the next housekeeping run retries it. */
  private void askTopic(TopicRequest request) {
    topic.tell(new TopicProtocol.Ask(request, context.getSystem().ignoreRef()));
  }

  private void holdFrom(long offset, Runnable stored) {
    heldFrom = offset;
    storeHeld(stored);
    tellReadable();
  }

  /** Stores whether messages are held. A retry may follow newer writes, so it rereads the state. */
  private void storeHeld(Runnable stored) {
    ManifestEvent held =
        isHeld()
            ? new ManifestEvent.MessagesHeld(heldFrom)
            : ManifestEvent.MessagesReleased.INSTANCE;
    log.persist(List.of(held), stored, () -> storeHeld(stored));
  }

  /** Retries the write until it succeeds. */
  private void store(List<ManifestEvent> events, Runnable stored) {
    log.persist(events, stored, () -> store(events, stored));
  }

  private void tellReadable() {
    channels.values().forEach(channel -> channel.tell(readable()));
  }

  private ChannelProtocol.ReadableTo readable() {
    return new ChannelProtocol.ReadableTo(releasedTo(), log.tail(), log.deferrals());
  }

  /** Drops all held messages; completes when that is stored. */
  CompletableFuture<StatusReply<Done>> dropHeld() {
    CompletableFuture<StatusReply<Done>> dropped = new CompletableFuture<>();
    if (isHeld()) {
      holdFrom(log.tail(), () -> dropped.complete(StatusReply.ack()));
    } else {
      dropped.complete(StatusReply.ack());
    }
    return dropped;
  }

  /** Makes the channels skip the offsets that the manifest lists as lost. */
  void skipLost() {
    channels.values().forEach(channel -> channel.tell(new ChannelProtocol.Lost(log.lost())));
  }

  /** Drops all messages below {@code upTo}, because the topic is full. */
  void drop(long upTo) {
    long gone = isHeld() ? log.restores().count(heldFrom, upTo) : 0;
    if (gone > 0) {
      holdFrom(upTo, () -> {});
      context
          .getLog()
          .warn("partition {} is full: dropped {} messages that no channel had received", id, gone);
    }
    channels.values().forEach(channel -> channel.tell(new ChannelProtocol.Drop(upTo)));
  }

  /**
   * Restarts the channels from their cursors after a clock step, which invalidates all their
   * in-memory deadlines. Consumers resubscribe, as they do after a move.
   */
  void restartAll() {
    for (PartitionChannel channel : channels.values()) {
      if (channel.isRunning() && !isEnding) {
        channel.phase = PartitionChannel.Phase.OPENING;
        channel.tell(new ChannelProtocol.Move(context.getSystem().ignoreRef()));
      }
    }
  }

  void stopAll() {
    isEnding = true;
    channels.values().forEach(channel -> channel.tell(ChannelProtocol.Close.INSTANCE));
  }

  /** Replies to all callers that are waiting for a channel, because the partition is stopping. */
  void abandon() {
    isEnding = true;
    List.copyOf(channels.values()).forEach(PartitionChannel::settled);
  }

  boolean areStopped() {
    return channels.entrySet().stream()
        .noneMatch(
            each ->
                each.getValue().hasActor()
                    || (each.getValue().isOpening() && !each.getKey().isEphemeral()));
  }

  /**
   * Replies when all channels have stored their progress and notified their consumers of the move.
   */
  void move(ActorRef<Done> replyTo) {
    isEnding = true;
    tellRunning(replyTo, ChannelProtocol.Move::new);
  }

  /** Replies when all channels have stored their progress. */
  void drain(ActorRef<Done> replyTo) {
    tellRunning(replyTo, ChannelProtocol.Drain::new);
  }

  private void tellRunning(
      ActorRef<Done> replyTo, Function<ActorRef<Done>, ChannelProtocol.Command> command) {
    List<PartitionChannel> running =
        channels.values().stream().filter(PartitionChannel::isRunning).toList();
    ActorRef<Done> counter = context.spawnAnonymous(Countdown.create(running.size(), replyTo));
    running.forEach(channel -> channel.tell(command.apply(counter)));
  }

  /**
   * The state of a channel in its partition.
   *
   * <pre>
   * OPENING ──stored──► RUNNING ──close──► CLOSING ──data deleted──► (removed)
   * </pre>
   */
  static final class PartitionChannel {
    private enum Phase {
      OPENING,
      RUNNING,
      CLOSING
    }

    private final UnusedChannel unused = new UnusedChannel(NodeClock.millis());
    private final long startOffset;

    /** The channel's persisted ack floor; written by the channel. */
    private final AtomicLong progress = new AtomicLong();

    private final List<Runnable> waiting = new ArrayList<>();
    private final List<Runnable> closers = new ArrayList<>();
    private Phase phase = Phase.OPENING;
    private ActorRef<ChannelProtocol.Command> actor;
    private int seeks;
    private long seekingTo = Long.MAX_VALUE;

    PartitionChannel(long startOffset) {
      this.startOffset = startOffset;
    }

    /** The offset below which all messages are finished and will not be revisited. */
    long finishedTo() {
      return Math.min(progress.get(), seekingTo);
    }

    void seeksTo(long offset) {
      seeks++;
      seekingTo = Math.min(seekingTo, offset);
    }

    /** Called when a seek has succeeded or failed. */
    void seekCompleted() {
      seeks--;
      seekingTo = seeks == 0 ? Long.MAX_VALUE : seekingTo;
    }

    void running(ActorRef<ChannelProtocol.Command> channel) {
      actor = channel;
      phase = Phase.RUNNING;
    }

    boolean isRunning() {
      return phase == Phase.RUNNING;
    }

    boolean isOpening() {
      return phase == Phase.OPENING;
    }

    /** Starts closing; {@code closed} runs when it is closed or closing was cancelled. */
    void closing(Runnable closed) {
      closers.add(closed);
      phase = Phase.CLOSING;
    }

    void hasStopped() {
      actor = null;
    }

    boolean hasActor() {
      return actor != null;
    }

    void stays() {
      phase = Phase.RUNNING;
      settled();
    }

    boolean isClosing() {
      return phase == Phase.CLOSING;
    }

    void tell(ChannelProtocol.Command command) {
      if (actor != null) {
        actor.tell(command);
      }
    }

    /** Runs {@code now} if the channel is running, or {@code later} after opening or closing. */
    void afterwards(Runnable later, Runnable now) {
      if (phase == Phase.RUNNING) {
        now.run();
      } else {
        waiting.add(later);
      }
    }

    /** Called when opening or closing has completed. */
    void settled() {
      closers.forEach(Runnable::run);
      closers.clear();
      List<Runnable> due = List.copyOf(waiting);
      waiting.clear();
      due.forEach(Runnable::run);
    }
  }
}
