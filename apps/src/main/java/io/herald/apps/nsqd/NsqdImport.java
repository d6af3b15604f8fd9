package io.herald.apps.nsqd;

import io.herald.apps.nsqd.DiskQueue.Message;
import io.herald.apps.nsqd.ImportLog.Progress;
import io.herald.apps.nsqd.NsqdFiles.Queue;
import io.herald.broker.Broker;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.common.file.FileStatus;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.config.LoadedSettings;
import io.herald.config.SettingOrigin;
import io.herald.config.Settings;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Imports nsqd's topics, channels and messages, except those that the {@link ImportLog} lists as
 * already imported. It can therefore run at every start, and resumes an interrupted import. It uses
 * only ordinary broker requests, so it works with every store (decision 84).
 *
 * <pre>
 *   all topics:  create the topic and its channels ─► pause channels
 *   each topic:  channel queues, each addressed to its channel ─► pause the topic ─► topic queue
 * </pre>
 *
 * <p>Runs in the thread that starts the node, and buffers one batch at a time.
 */
public final class NsqdImport {
  private static final Logger LOG = LoggerFactory.getLogger(NsqdImport.class);

  /**
   * The publisher name of imported messages. The broker treats messages without a publisher as
   * internal, like dead letters, and would let them fill the reserved disk space.
   */
  private static final PublishMetadata PUBLISHER = PublishMetadata.of("nsqd");

  private static final int BATCH_BYTES = 1 << 20;

  /** The approximate size of a message's frame header and timestamp. */
  private static final int MESSAGE_OVERHEAD_BYTES = 80;

  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(5));

  /** How long a request to a shared store is retried, because leaders move during startup. */
  private static final Duration RETRY_LIMIT = Duration.ofMinutes(2);

  private final Settings settings;
  private final NsqdFiles files;
  private final Map<TopicName, List<Queue>> pending = new ConcurrentSkipListMap<>();
  private final LogLimit progressLines = new LogLimit(Duration.ofSeconds(10));
  private ImportLog log;
  private Broker broker;
  private CompletableFuture<?> ended;

  private NsqdImport(Settings settings, NsqdFiles files) {
    this.settings = settings;
    this.files = files;
  }

  /**
   * Looks for nsqd's files, and writes nothing. They are in {@code --data-path} or, without that
   * flag, in nsqd's default, the working directory.
   *
   * @throws IllegalStateException with a message for the operator if they are unreadable or in use
   */
  public static NsqdImport find(LoadedSettings loaded, Path workingDirectory)
      throws InterruptedException {
    Path directory = loaded.settings().node().dataPath();
    Set<String> logged = new HashSet<>();
    try {
      if (isDefaultPath(loaded)
          && FileStatus.exists(workingDirectory.resolve(NsqdFiles.METADATA))) {
        directory = workingDirectory;
      }
      NsqdFiles files = new NsqdFiles(directory, warning -> warnOnce(logged, warning));
      if (!files.queues().isEmpty() && files.isLocked()) {
        throw new IllegalStateException(
            ("nsqd is still running on %s. Stop it, so that Herald can import its messages, or give"
                    + " Herald another --data-path")
                .formatted(directory));
      }
      return new NsqdImport(loaded.settings(), files);
    } catch (IOException failure) {
      throw new IllegalStateException(
          "cannot check " + directory + " for nsqd's files: " + FileErrors.describe(failure));
    }
  }

  private static boolean isDefaultPath(LoadedSettings loaded) {
    return loaded.values().stream()
        .filter(value -> value.key().equals("data-path"))
        .allMatch(value -> value.origin().kind() == SettingOrigin.Kind.DEFAULT);
  }

  private static void warnOnce(Set<String> logged, String warning) {
    if (logged.add(warning)) {
      LOG.warn("{}", warning);
    }
  }

  /** Whether the topic is being imported. Thread-safe. */
  public boolean isImporting(TopicName topic) {
    return pending.containsKey(topic);
  }

  /**
   * Imports what is new, and blocks until it is stored. The data directory must be locked.
   *
   * @param shutdown fails when the node must stop
   * @throws IllegalStateException with a message for the operator
   */
  public void run(Broker target, CompletionStage<?> shutdown) {
    if (files.queues().isEmpty()) {
      return;
    }
    broker = target;
    ended = shutdown.toCompletableFuture();
    try {
      if (mayBeInBackup()) {
        return;
      }
      log = new ImportLog(settings.node().dataPath());
      findPending();
      if (!pending.isEmpty()) {
        importPending();
      }
    } catch (IOException | BrokerException failure) {
      throw new IllegalStateException(
          "cannot import nsqd's files in %s: %s. They are unchanged, and the next start resumes the import"
              .formatted(
                  files.directory(),
                  failure instanceof IOException
                      ? FileErrors.describe(failure)
                      : failure.getMessage()));
    }
  }

  /**
   * Whether to skip the import because the node was restored from a backup. A backup contains the
   * imported messages but not the import log, so they would be imported twice.
   */
  private boolean mayBeInBackup() throws IOException {
    Path data = settings.node().dataPath();
    Path logFile = data.resolve(DataDirectory.NSQD_IMPORT);
    if (!FileStatus.exists(data.resolve(RestoreMark.FILE)) || FileStatus.exists(logFile)) {
      return false;
    }
    LOG.warn(
        "not importing nsqd's files in {}, because this node was restored from a backup, which may"
            + " already have their messages. To import them, create the empty file {} and restart",
        files.directory(),
        logFile);
    return true;
  }

  private void findPending() throws IOException {
    Map<TopicName, List<Queue>> topics = new TreeMap<>();
    Set<TopicName> changed = new HashSet<>();
    for (Queue queue : files.queues()) {
      Progress progress = log.of(queue);
      boolean hasMessages = !progress.offsets().isEmpty() || hasNewMessages(queue);
      if (hasMessages || queue.isListed()) {
        topics.computeIfAbsent(queue.topic(), any -> new ArrayList<>()).add(queue);
        if (hasMessages || !progress.paused().equals(Optional.of(queue.isPaused()))) {
          changed.add(queue.topic());
        }
      }
    }
    changed.forEach(topic -> pending.put(topic, topics.get(topic)));
  }

  private boolean hasNewMessages(Queue queue) throws IOException {
    try (DiskQueue reader = read(queue)) {
      return reader.next() != null;
    }
  }

  private DiskQueue read(Queue queue) throws IOException {
    return files.read(queue, log.of(queue).last(), settings.broker().maxMsgSize());
  }

  private void importPending() throws IOException {
    int topics = pending.size();
    LOG.info("Importing {} topics from nsqd's files in {}", topics, files.directory());
    pending.forEach(this::create); // create all topics first: clients may be publishing already
    long messages = 0;
    for (TopicName topic : List.copyOf(pending.keySet())) {
      messages += importTopic(topic, pending.get(topic));
      pending.remove(topic);
    }
    LOG.info(
        "Imported {} topics and {} messages from nsqd. Its files in {} are unchanged; delete"
            + " nsqd.dat and *.diskqueue.* once you no longer need them for a rollback",
        topics,
        messages,
        files.directory());
  }

  private void create(TopicName topic, List<Queue> queues) {
    var unused = await(topic, () -> broker.createTopic(topic, 0, false));
    Map<ChannelName, Map<String, String>> channels = new TreeMap<>();
    queues.forEach(queue -> queue.channel().ifPresent(name -> channels.put(name, Map.of())));
    if (isShared() && hasNoEarlierMessages(topic)) {
      channels.keySet().forEach(channel -> createAtOldest(topic, channel));
    }
    change(topic, DeclareTopic.of(0, Map.of(), channels));
    for (Queue queue : queues) {
      if (queue.channel().isPresent() && hasNewPause(queue)) {
        change(topic, new PauseChannel(queue.channel().get(), queue.isPaused()));
      }
    }
  }

  /** Whether all of the topic's messages were published after this node had replaced nsqd. */
  private boolean hasNoEarlierMessages(TopicName topic) {
    Instant started = broker.stats().startedAt();
    return await(topic, () -> broker.ask(topic, new DescribeHistory()))
        .as(HistoryRange.class)
        .values()
        .stream()
        .allMatch(range -> range.firstPublishedAt().filter(started::isAfter).isEmpty());
  }

  /** Creates a channel that also gets the messages that clients have already published. */
  private void createAtOldest(TopicName topic, ChannelName channel) {
    try {
      change(topic, new CreateChannel(channel, List.of(new PartitionOffset(0, 0))));
    } catch (BrokerException error) {
      if (error.reason() != BrokerException.Reason.CHANNEL_EXISTS) {
        throw error;
      }
    }
  }

  /**
   * Whether the queue was paused or unpaused in nsqd since the last import. Only such changes are
   * applied, so a second import does not undo an unpause in Herald.
   */
  private boolean hasNewPause(Queue queue) {
    return queue.isPaused() != log.of(queue).paused().orElse(false);
  }

  /** Imports a topic. Returns the total number of imported messages, including earlier runs. */
  private long importTopic(TopicName topic, List<Queue> queues) throws IOException {
    long messages = 0;
    for (Queue queue : queues) {
      if (queue.channel().isPresent()) {
        messages += importQueue(queue);
      }
    }
    for (Queue queue : queues) {
      if (queue.channel().isEmpty()) {
        if (hasNewPause(queue)) { // pause only after the channel queues are imported
          change(topic, new PauseTopic(queue.isPaused()));
        }
        messages += importQueue(queue);
      }
    }
    log.completed(queues);
    return messages;
  }

  private long importQueue(Queue queue) throws IOException {
    try (DiskQueue reader = read(queue)) {
      for (List<Message> batch = batch(reader); !batch.isEmpty(); batch = batch(reader)) {
        long from = MessageId.offset(publish(queue, batch).firstId());
        log.imported(queue, batch.get(batch.size() - 1).mark(), from, from + batch.size());
        if (progressLines.suffix(System.nanoTime()) != null && batch.size() < count(queue)) {
          LOG.info("{}: importing from nsqd, {} messages so far", queue, count(queue));
        }
      }
    }
    String paused = queue.isPaused() ? ", where it was paused" : "";
    String which = queue.channel().isEmpty() ? " that no channel had received" : "";
    LOG.info("{}: imported {} messages{} from nsqd{}", queue, count(queue), which, paused);
    return count(queue);
  }

  private long count(Queue queue) {
    return log.of(queue).offsets().offsetCount();
  }

  /** Reads the next batch. Its size must be deterministic, so that a retry is deduplicated. */
  private static List<Message> batch(DiskQueue reader) throws IOException {
    List<Message> batch = new ArrayList<>();
    for (long bytes = 0; bytes < BATCH_BYTES; ) {
      Message message = reader.next();
      if (message == null) {
        break;
      }
      batch.add(message);
      bytes += MESSAGE_OVERHEAD_BYTES + message.body().length;
    }
    return batch;
  }

  /**
   * Publishes a batch with a deduplication key. If the node crashes after storing the batch but
   * before recording it in the import log, the key keeps the next start from storing it again.
   */
  private Published publish(Queue queue, List<Message> batch) {
    Timestamps.Builder timestamps = new Timestamps.Builder();
    for (int n = 0; n < batch.size(); n++) {
      timestamps.add(n, n + 1, Math.max(1, batch.get(n).timestampNanos()));
    }
    Message last = batch.get(batch.size() - 1);
    String key = // includes a timestamp, because different nsqds can use the same IDs
        queue.name() + " " + batch.get(0).mark() + last.mark() + last.timestampNanos();
    PublishMetadata forAll =
        PUBLISHER.once(DedupKey.of(key)).with(Headers.NONE.with(timestamps.build()));
    PublishMetadata metadata = queue.channel().map(forAll::to).orElse(forAll);
    List<byte[]> bodies = batch.stream().map(Message::body).toList();
    TopicName topic = queue.topic();
    return await( // isAdmitted=true exempts the import from the topic's publish limit
        topic,
        () -> broker.publishRest(topic, "", 0, bodies, 0, metadata, true, Cancellation.NONE));
  }

  private void change(TopicName topic, Change change) {
    var unused = await(topic, () -> broker.change(topic, change));
  }

  /** Sends a request that is safe to repeat, and waits for its result. */
  private <T> T await(TopicName topic, Supplier<CompletionStage<T>> request) {
    long begun = System.nanoTime();
    for (int retries = 0; ; retries++) {
      try {
        CompletableFuture<T> reply = request.get().toCompletableFuture();
        CompletableFuture.anyOf(ended, reply).join();
        return reply.join();
      } catch (CompletionException failure) {
        if (!(BrokerException.unwrap(failure) instanceof BrokerException error)) {
          throw failure.getCause() instanceof RuntimeException cause ? cause : failure;
        }
        if (!isShared()
            || !isTemporary(error)
            || System.nanoTime() - begun > RETRY_LIMIT.toNanos()) {
          throw new BrokerException(error.reason(), "topic " + topic + ": " + error.getMessage());
        }
        if (progressLines.suffix(System.nanoTime()) != null) {
          LOG.warn("topic {}: retrying the import from nsqd: {}", topic, error.getMessage());
        }
        LockSupport.parkNanos(BACKOFF.delay(retries).toNanos());
      }
    }
  }

  private static boolean isTemporary(BrokerException error) {
    return switch (error.reason()) {
      case NOT_STORED, NOT_AVAILABLE, OUTCOME_UNKNOWN -> true;
      default -> false;
    };
  }

  private boolean isShared() {
    return settings.store().store().isShared();
  }
}
