package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.model.Deployment.Backup;
import io.herald.multijvm.model.FaultyBucket.SegmentObject;
import io.herald.multijvm.model.ProcessDeployment.NodeProcess;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.testkit.Await;
import java.io.ByteArrayInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Runs the steps that change the environment: processes, members, disks, backups and the archive.
 */
final class Faults {
  static final Set<String> VERBS =
      Set.of(
          "crash",
          "restart",
          "kill",
          "suspend",
          "grow",
          "repair",
          "/cluster/remove",
          "/cluster/recover",
          "backup",
          "restore",
          "follow",
          "kill-follower",
          "second-follower",
          "kill-standby",
          "freeze",
          "unfreeze",
          "promote",
          "fenced",
          "fail-destination",
          "fill-standby",
          "reopen",
          "small-disk",
          "archive",
          "damage-object",
          "replace-archive",
          "power-cut",
          "stall-disk",
          "fail-disk",
          "hide-segment",
          "isolate",
          "mute",
          "bad-links",
          "transfer",
          "old-counters",
          "age",
          "downtime");

  /**
   * Retries must not fill the bucket. A few are possible until each node's next probe finds the
   * fault.
   */
  private static final int UNREAD_UPLOADS_MAX = 5;

  /** After these, a single node applies the TTL at once. */
  private static final Set<String> KEEPING_TIME = Set.of("backup", "restore");

  /** A node checks for returned files up to 5 s apart, and wants to see them twice. */
  private static final Duration REOPENED_WITHIN = Duration.ofSeconds(20);

  private final Run run;
  private final Deployment<?> deployment;
  private final FaultyBucket bucket;
  private final List<Call> outages = new CopyOnWriteArrayList<>();
  private volatile Backup backup;

  /** Since when reading from the archive fails. */
  private volatile long unreadableSince = Long.MAX_VALUE;

  Faults(Run run) {
    this.run = run;
    this.deployment = run.deployment;
    this.bucket = deployment.bucket;
    run.history.mayDistrustClock =
        !(deployment instanceof SimulatedDeployment) || deployment.nodes.size() > 1;
  }

  void inject(Step step) throws Exception {
    if (!KEEPING_TIME.contains(step.verb())) {
      run.history.mayDistrustClock = true;
    }
    execute(step);
  }

  private void execute(Step step) throws Exception {
    switch (step.verb()) {
      case "crash", "restart" -> {
        stop(
            step.is("all") ? deployment.nodes : List.of(run.node(step)),
            step.verb().equals("crash"));
        startNodes();
      }
      case "kill" -> { // until the next step that starts nodes
        if (deployment.store.nodes > 1 && deployment.isComplete()) {
          stop(List.of(run.node(step)), true);
        }
      }
      case "suspend" -> {
        Call call = run.history.trouble("suspend");
        run.node(step).suspend(Duration.ofMillis(step.number("millis", 1000)));
        run.end(call, Outcome.OK);
      }
      case "grow" -> grow();
      case "repair" -> { // the node stays down until the next step that starts nodes
        grow();
        stop(List.of(run.node(step)), true);
        processes().awaitSettled();
      }
      case "/cluster/remove" -> shrink(step);
      case "/cluster/recover" -> recover(step);
      case "freeze" -> freeze(step);
      case "unfreeze" -> run.freezes.unfreeze(run.node(step), step.is("confirm"));
      case "reopen" -> reopen();
      case "backup" -> backUp(step);
      case "restore" -> restore(step);
      case "small-disk" -> {
        run.history.wasDiskSmall = true;
        deployment.shrinkDisks(step.number("free", 24));
      }
      case "hide-segment" -> hideSegment(step);
      case "archive" -> failArchive(step.text("faults"));
      case "damage-object" -> damage(step);
      case "replace-archive" -> replaceArchive();
      case "age" -> age(step);
      case "old-counters", "downtime" -> {
        stop(deployment.nodes, step.verb().equals("old-counters") || step.is("crash"));
        expireChannels();
        deployment.inject(step);
        startNodes();
      }
      case "power-cut" -> {
        outages.add(run.history.trouble("power cut"));
        deployment.inject(step);
        startNodes();
      }
      default -> deployment.inject(step);
    }
  }

  /** Lets the nodes run without clients {@code for} hours, and records what they still store. */
  private void age(Step step) throws Exception {
    run.closeConsumers(null);
    startNodes();
    reopen(); // a frozen site deletes nothing
    expireChannels();
    deployment.inject(step);
  }

  /** Lets time leap to the end of the last delay, unless that is near. */
  void awaitDelays() {
    Duration rest = Duration.ofMillis(run.history.lastDueAt() - run.history.now());
    if (rest.compareTo(Run.STALL_LIMIT.dividedBy(2)) > 0) {
      expireChannels();
      run.history.mayDistrustClock = true; // the backup may become too old
      deployment.leap(rest);
    }
  }

  /** Hours are about to pass, after which any channel with {@code expire-unused} may be gone. */
  private void expireChannels() {
    run.topics.stream()
        .flatMap(topic -> topic.channels.stream())
        .filter(each -> !each.settings.isUnsetSince("expire-unused", run.history.now()))
        .forEach(each -> each.delete(run.history.begin(), false));
  }

  private void stop(List<? extends Deployment.Node> nodes, boolean isKill) {
    outages.add(run.history.trouble(isKill ? "kill" : "stop"));
    nodes.forEach(each -> each.stop(isKill));
  }

  private void startNodes() throws Exception {
    deployment.startAll();
    outages.forEach(each -> run.end(each, Outcome.OK));
    outages.clear();
  }

  /** Restarts the node without a segment, lets a consumer run into the gap, and puts it back. */
  private void hideSegment(Step step) throws Exception {
    deployment.heal();
    stop(deployment.nodes, false);
    Optional<Closeable> hidden = deployment.hideSegment(step);
    startNodes();
    long now = run.history.now();
    if (run.channel(step).exists.is(true, now, now)) {
      var unused =
          Consumer.open(run, Step.parse("SUB %s/%s".formatted(step.topic(), step.channel())));
    }
    Await.pass(Duration.ofMillis(step.number("millis", 0)));
    if (hidden.isPresent()) {
      hidden.get().close();
      Await.pass(REOPENED_WITHIN);
    }
  }

  /** Only real nodes have a membership. */
  private ProcessDeployment processes() {
    return (ProcessDeployment) deployment;
  }

  /** Adds a fourth node. Groups split and move during the following steps. */
  private void grow() throws Exception {
    if (deployment.nodes.size() == deployment.store.nodes) {
      processes().add();
    }
    startNodes();
  }

  /** Removes one of four nodes, after killing it if {@code dead=true}. */
  private void shrink(Step step) throws Exception {
    startNodes();
    if (deployment.nodes.size() > deployment.store.nodes) {
      NodeProcess leaving = processes().node(step.number("node", 0));
      stop(step.is("dead") ? List.of(leaving) : List.of(), true);
      processes().others(leaving).get(0).admin().remove(leaving.clusterAddress());
      leaving.stop(false);
      processes().discard(leaving);
      startNodes();
    }
  }

  /**
   * Loses two of three disks. They fail one after the other, so the survivor has everything that
   * was acknowledged, and the recovery may change no more than a crash does.
   */
  private void recover(Step step) throws Exception {
    shrink(step);
    processes().awaitSettled();
    NodeProcess survivor = processes().node(step.number("node", 0));
    List<NodeProcess> lost = processes().others(survivor);
    stop(lost.subList(0, 1), true);
    survivor.admin().commitInEveryGroup();
    for (NodeProcess node : lost) {
      node.wipe();
    }
    survivor.admin().recover(lost.stream().map(NodeProcess::clusterAddress).toList());
    startNodes();
    processes().awaitSettled();
  }

  /** Ends all faults, except that disks stay small and lost objects stay lost. */
  void end() throws Exception {
    deployment.heal();
    failArchive("");
    startNodes();
    reopen();
  }

  /** Asks twice, because three nodes need about as long as one request waits. */
  private void freeze(Step step) throws InterruptedException {
    if (!run.freezes.freeze(run.node(step)).isOk()) {
      var unused = run.freezes.freeze(run.node(step));
    }
  }

  /** Makes sure that the site is open, which ends the short faults and a switchover. */
  private void reopen() throws Exception {
    if (run.freezes.mayBeFrozen()) {
      deployment.heal();
      startNodes();
      deployment.finishSwitchover();
      run.freezes.reopen();
    }
  }

  private void backUp(Step step) throws InterruptedException {
    Call call = run.history.begin();
    try {
      Deployment.Response response = run.node(step).get("/backup");
      run.end(call, Outcome.OK);
      if (response.status() == 200 && !bucket.faults().contains("private")) {
        // As in herald backup, this fails if the node has aborted the stream.
        var stream = new BackupStream(new ByteArrayInputStream(response.body()));
        boolean isWhole = PointCheck.of(stream, true, Progress.NONE).damage().isEmpty();
        deployment.checkBackup(response.body());
        // The model does not know which messages a hidden file has cost the backup.
        if (isWhole || !deployment.mayHaveHadDamage()) {
          backup = new Backup(call, () -> deployment.restore(response.body()));
        }
      }
    } catch (IOException broken) {
      run.note("GET /backup -> " + broken);
    }
  }

  /**
   * Restores the last backup file, or a {@code point} of the follower. The archive is lost with the
   * nodes, because a backup contains the evicted segments.
   */
  private void restore(Step step) throws Exception {
    if (step.options().containsKey("point")) {
      backup = deployment.takeOverPoint(step.number("point", 0)).orElse(backup);
    }
    if (backup != null) {
      run.closeConsumers(null);
      failArchive("");
      Call call = run.history.begin();
      run.history.restore(backup.call(), call);
      stop(deployment.nodes, true);
      run.freezes.onRestore();
      bucket.objects().clear();
      backup.restoration().run();
      run.end(call, Outcome.OK);
      startNodes();
      backup = null;
    }
  }

  private void failArchive(String names) throws Exception {
    if (bucket.unreadUploadsMax() > UNREAD_UPLOADS_MAX * deployment.nodes.size()) {
      throw new Finding(
          Invariant.I10_ORDERLY, "a segment was uploaded " + bucket.unreadUploadsMax() + " times");
    }
    Set<String> faults = names.isEmpty() ? Set.of() : Set.of(names.split(",", -1));
    boolean isReconfigured = faults.contains("private") || bucket.faults().contains("private");
    if (isReconfigured) {
      stop(deployment.nodes, true);
    }
    boolean isUnreadable = Stream.of("down", "hang", "GET", "private").anyMatch(faults::contains);
    bucket.fail(faults);
    unreadableSince = isUnreadable ? Math.min(unreadableSince, run.history.now()) : Long.MAX_VALUE;
    if (isReconfigured) {
      startNodes();
    }
  }

  /**
   * Whether a message may be only in an archive that cannot be read. No segment may be evicted
   * while the archive cannot be read.
   */
  boolean mayBeUnreadable(TopicHistory topic, Message message) {
    return topic.mayHaveLostSegments
        || (unreadableSince < Long.MAX_VALUE
            && message.publish.begin <= unreadableSince
            && topic.mayBeEvicted(message));
  }

  /** Deletes, corrupts or truncates an object. That loses nothing while the segment is local. */
  private void damage(Step step) {
    TopicHistory topic = run.topic(step);
    List<SegmentObject> objects = bucket.segmentsOf(topic.name);
    if (objects.isEmpty()) {
      return;
    }
    SegmentObject victim = objects.get(step.number("object", 0) % objects.size());
    run.readLogs();
    for (Message message : topic.messages) {
      boolean mayBeInside =
          mayContain(victim, objects, topic, message)
              || topic.channels.stream()
                  .anyMatch(each -> each.mayBeCopied(message, run.history.now()));
      if (mayBeInside && topic.mayBeEvicted(message)) {
        message.mayBeDestroyed = true;
        topic.mayHaveLostSegments = true;
      }
    }
    run.note("damaging " + victim.key());
    bucket
        .objects()
        .computeIfPresent(victim.key(), (any, bytes) -> damaged(bytes, step.text("how")));
  }

  private boolean mayContain(
      SegmentObject object, List<SegmentObject> all, TopicHistory topic, Message message) {
    if (message.partition() != object.partition()) {
      return message.partition() < 0;
    }
    // After a compaction, the next object may be an obsolete one inside this one's range.
    boolean mayBeCompacted = !topic.retains(message, run.history.begin());
    Predicate<SegmentObject> isBetween =
        each ->
            each.partition() == object.partition()
                && each.offset() > object.offset()
                && each.offset() <= message.offset();
    return message.offset() >= object.offset()
        && (mayBeCompacted || all.stream().noneMatch(isBetween));
  }

  private static byte[] damaged(byte[] bytes, String how) {
    byte[] flipped = bytes.clone();
    flipped[bytes.length * 2 / 5] ^= 1; // the middle may be between two files
    return switch (how) {
      case "flip" -> flipped;
      case "truncate" -> Arrays.copyOf(bytes, bytes.length / 2);
      default -> null;
    };
  }

  /** Empties the bucket, as a new {@code --archive} would, if all segments are still local. */
  private void replaceArchive() {
    if (run.topics.stream()
        .noneMatch(topic -> topic.messages.stream().anyMatch(topic::mayBeEvicted))) {
      bucket.objects().clear();
    }
  }
}
