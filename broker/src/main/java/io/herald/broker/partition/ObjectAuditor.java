package io.herald.broker.partition;

import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.archive.ObjectKeys;
import io.herald.broker.request.Cancellation;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;

/**
 * Compares a partition's manifest with the archive, for sweeps, {@code herald verify} and {@code
 * herald topic skip-lost}. Part of the actor {@link TopicPartition}.
 *
 * <p>An audit lists the archived objects, and then reads the suspects: objects that are missing
 * from the listing or have failed a read. An object is declared bad only after a read. An archive
 * may contain terabytes, so the other objects are read only while a caller is waiting, and the next
 * audit continues from there. One audit runs at a time, and callers that arrive meanwhile share the
 * next audit.
 */
final class ObjectAuditor {
  private static final int SUSPECT_READS_MAX = 4;

  /**
   * Lower than the number of verification threads, so that audits leave threads free for verifying
   * an object before its local copy is deleted.
   */
  private static final int OTHER_READS_MAX = 2;

  private final PartitionLog log;
  private final NodeArchive archive;
  private final ObjectChecker checker;
  private Run run; // null while idle
  long readTo; // where the next audit resumes reading the objects that are not suspect

  ObjectAuditor(PartitionLog log, ObjectChecker checker) {
    this.log = log;
    this.archive = log.shared.archive();
    this.checker = checker;
  }

  /**
   * Lists the archived objects and reads all that may be missing or corrupt, without a time limit.
   */
  CompletionStage<ArchiveAudit> audit() {
    if (run == null) {
      run = new Run();
      run.start();
    }
    return run.result;
  }

  /**
   * Waits for an audit that begins after this call, because a running audit may have listed or read
   * the objects before they changed. When the time limit expires, completes with the partial
   * findings of the running audit.
   *
   * @param readsAll whether to also read the objects that are not suspects
   */
  CompletionStage<ArchiveAudit> audit(Duration limit, boolean readsAll, Cancellation cancellation) {
    int objects = (int) log.manifest().segments().stream().filter(Segment::hasObject).count();
    if (objects == 0 || !archive.isConfigured()) {
      String error = objects == 0 ? "" : "this node has no --archive";
      return CompletableFuture.completedStage(ArchiveAudit.failed(objects, error));
    }
    CompletableFuture<ArchiveAudit> result = new CompletableFuture<>();
    // Start no reads in the last quarter of the time limit, so that all reads end in time.
    long readsUntil =
        readsAll ? NodeClock.monotonicMillis() + limit.toMillis() * 3 / 4 : Long.MIN_VALUE;
    Runnable join =
        () -> {
          if (!result.isDone()) {
            var unused = audit().thenAccept(result::complete);
            run.callers.add(
                () -> !cancellation.isCanceled() && NodeClock.monotonicMillis() < readsUntil);
          }
        };
    if (run == null) {
      join.run();
    } else {
      var unused = run.result.thenRun(join); // runs on the actor's thread
    }
    Runnable late =
        () -> {
          if (!result.isDone()) {
            result.complete(run.findings());
          }
        };
    var timer =
        log.context.scheduleOnce(limit, log.context.getSelf(), new TopicPartition.Resumed(late));
    return result.whenComplete((audit, failure) -> timer.cancel());
  }

  private final class Run {
    private final CompletableFuture<ArchiveAudit> result = new CompletableFuture<>();

    /**
     * The archived segments. Captured before the archive is listed, so the listing must contain an
     * object for each of them.
     */
    private final List<Segment> expected =
        log.manifest().segments().stream().filter(Segment::hasObject).toList();

    private final Deque<Segment> suspects = new ArrayDeque<>();
    private final Deque<Segment> others = new ArrayDeque<>();
    private final List<BadObject> bad = new ArrayList<>();
    private final Set<Integer> archiveIds = new HashSet<>();
    private Map<String, Long> listed; // null until the listing is complete
    private final List<BooleanSupplier> callers = new ArrayList<>(); // true = keep reading
    private int reading;
    private int readingSuspects;
    private int read;
    private String error = "";

    void start() {
      Set<Long> owners = new HashSet<>(Set.of(archive.owner()));
      expected.forEach(each -> owners.add(each.archived().owner()));
      log.when(
          archive.list(log.id, owners),
          (objects, failure) -> {
            if (failure == null) {
              listed = objects;
              expected.stream().dropWhile(each -> each.baseOffset() < readTo).forEach(this::sort);
              expected.stream().takeWhile(each -> each.baseOffset() < readTo).forEach(this::sort);
            } else {
              error = NodeArchive.classify(failure).getMessage();
            }
            proceed();
          });
    }

    private void sort(Segment segment) {
      String key = ObjectKeys.of(log.id, segment);
      Long bytes = listed.get(key);
      if (bytes != null) {
        archiveIds.add(segment.archived().archiveId());
      }
      if (archive.isSuspect(key)
          || checker.isLost(segment)
          || bytes == null
          || bytes != segment.archived().bytes()) {
        suspects.add(segment);
      } else {
        others.add(segment);
      }
    }

    private void proceed() {
      boolean mayRead = error.isEmpty() && log.tiering().isRunning();
      while (mayRead && !suspects.isEmpty() && reading < SUSPECT_READS_MAX) {
        check(suspects.remove(), 1);
      }
      while (mayRead
          && !others.isEmpty()
          && reading < OTHER_READS_MAX
          && callers.stream().anyMatch(BooleanSupplier::getAsBoolean)) {
        readTo = others.element().endOffset();
        check(others.remove(), 0);
      }
      if (reading == 0) {
        run = null;
        checker.report();
        result.complete(findings());
      }
    }

    private void check(Segment segment, int suspect) {
      reading++;
      readingSuspects += suspect;
      Runnable done =
          () -> {
            reading--;
            readingSuspects -= suspect;
            proceed();
          };
      log.when(archive.verify(log.id, segment), (any, failure) -> checked(segment, failure, done));
    }

    private void checked(Segment segment, Throwable failure, Runnable done) {
      if (failure != null && NodeArchive.isLost(failure)) {
        checker.repair(
            segment,
            failure,
            found -> {
              found.ifPresent(bad::add);
              done.run();
            });
        return;
      } else if (failure != null) {
        error = NodeArchive.classify(failure).getMessage();
      } else {
        read++;
        checker.intact(segment);
        if (!listed.containsKey(ObjectKeys.of(log.id, segment))) {
          error = archive.reportUnlisted(log.id, segment);
        }
      }
      done.run();
    }

    ArchiveAudit findings() {
      String problem = error;
      if (problem.isEmpty() && !result.isDone() && (listed == null || reading > 0)) {
        String late = listed == null ? archive.location() + " was not listed in time" : "";
        problem = archive.stall().map(Throwable::getMessage).orElse(late);
      }
      return listed == null
          ? ArchiveAudit.failed(expected.size(), problem)
          : new ArchiveAudit(
              expected.size(),
              read,
              bad.stream()
                  .sorted(Comparator.comparingLong(each -> each.segment().baseOffset()))
                  .toList(),
              suspects.size() + readingSuspects,
              listed,
              Set.copyOf(archiveIds),
              problem);
    }
  }
}
