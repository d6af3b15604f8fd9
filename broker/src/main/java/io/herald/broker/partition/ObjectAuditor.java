package io.herald.broker.partition;

import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.request.Cancellation;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.ObjectKeys;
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
 * from the listing or have failed a read. Only a failed read proves that an object is bad. An
 * archive may contain terabytes, so the other objects are read only while a caller is waiting, and
 * the next audit continues from there. One audit runs at a time.
 */
final class ObjectAuditor {
  private static final int SUSPECT_READS_MAX = 4;

  /** The limit on concurrent reads of non-suspect objects; leaves threads for other checks. */
  private static final int OTHER_READS_MAX = 2;

  private final PartitionLog log;
  private final NodeArchive archive;
  private final ObjectChecker checker;
  private Run run; // null while idle
  long readTo; // the next audit verifies objects starting at this offset

  ObjectAuditor(PartitionLog log, ObjectChecker checker) {
    this.log = log;
    this.archive = log.shared.archive();
    this.checker = checker;
  }

  /** Lists the archived objects and reads all that may be missing or corrupt, however slowly. */
  CompletionStage<ArchiveAudit> audit() {
    if (run == null) {
      run = new Run();
      run.start();
    }
    return run.result;
  }

  /**
   * Runs a new audit once the current one, whose findings may be outdated, has ended. If {@code
   * limit} expires first, the result contains the findings so far.
   *
   * @param readsAll whether to read every object, and not only those that may be missing or corrupt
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
    var timer = log.after(limit, late);
    return result.whenComplete((audit, failure) -> timer.cancel());
  }

  private final class Run {
    private final CompletableFuture<ArchiveAudit> result = new CompletableFuture<>();

    /** Captured before the archive is listed, so each of these segments must be in the listing. */
    private final List<Segment> expected =
        log.manifest().segments().stream().filter(Segment::hasObject).toList();

    private final Deque<Segment> suspects = new ArrayDeque<>();
    private final Deque<Segment> others = new ArrayDeque<>();
    private final List<BadObject> bad = new ArrayList<>();
    private final Set<Integer> archiveIds = new HashSet<>();
    private Map<String, Long> listed; // null until the listing is complete
    private final List<BooleanSupplier> callers = new ArrayList<>();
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
      boolean mayRead = error.isEmpty() && log.tiering.isRunning();
      while (mayRead && !suspects.isEmpty() && reading < SUSPECT_READS_MAX) {
        check(suspects.remove(), true);
      }
      while (mayRead
          && !others.isEmpty()
          && reading < OTHER_READS_MAX
          && callers.stream().anyMatch(BooleanSupplier::getAsBoolean)) {
        readTo = others.element().endOffset();
        check(others.remove(), false);
      }
      if (reading == 0) {
        run = null;
        checker.report();
        result.complete(findings());
      }
    }

    private void check(Segment segment, boolean isSuspect) {
      reading++;
      readingSuspects += isSuspect ? 1 : 0;
      Runnable done =
          () -> {
            reading--;
            readingSuspects -= isSuspect ? 1 : 0;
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
