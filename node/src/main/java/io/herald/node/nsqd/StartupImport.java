package io.herald.node.nsqd;

import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ImportService.Target;
import io.herald.broker.request.BrokerException;
import io.herald.common.concurrent.Failures;
import io.herald.common.file.FileStatus;
import io.herald.common.format.LaterFormatException;
import io.herald.config.LoadedSettings;
import io.herald.config.SettingOrigin;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.FileErrors;
import io.herald.protocol.message.DedupKey;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a starting node does about nsqd's files in its {@code --data-path} or, without that flag, in
 * nsqd's default, the working directory. With the embedded store, it imports them before it serves
 * clients, and keeps nsqd's lock until it stops. With a shared store, it only points to {@code
 * herald import}. With any store, it completes the import that an {@link ImportLog} describes.
 */
public final class StartupImport implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StartupImport.class);

  private static final String DEFAULT_NAME = "data";

  private final Path store;
  private final Optional<NsqdFiles> files;
  private final Optional<Path> besideCluster; // nsqd's directory, if the store is shared
  private volatile boolean isRunning;
  private boolean mustErase;

  private StartupImport(Path store, Optional<NsqdFiles> files, Optional<Path> besideCluster) {
    this.store = store;
    this.files = files;
    this.besideCluster = besideCluster;
  }

  /**
   * Looks for nsqd's files and takes their lock. Writes nothing.
   *
   * @throws IllegalStateException with a message for the operator if they are unreadable or in use,
   *     or if the node would abandon its store
   */
  public static StartupImport find(LoadedSettings loaded, Path workingDirectory) {
    Path store = workingDirectory.resolve(loaded.settings().node().dataPath()).normalize();
    boolean isDefault = isDefaultPath(loaded);
    try {
      requireNoOtherStore(store, isDefault ? workingDirectory : store.resolve(DEFAULT_NAME));
      Path above = store.getParent();
      // A store in the default place stays tied to nsqd's files if its path is spelled out later.
      boolean isTied =
          isDefault
              || (store.endsWith(DEFAULT_NAME)
                  && FileStatus.exists(above.resolve(ImportRecord.FILE)));
      Path nsqd = isTied && NsqdFiles.areIn(above) ? above : store;
      if (!NsqdFiles.areIn(nsqd)) {
        return new StartupImport(store, Optional.empty(), Optional.empty());
      } else if (loaded.settings().store().store().isShared()) {
        return new StartupImport(store, Optional.empty(), Optional.of(nsqd));
      }
      NsqdFiles files = lock(nsqd).orElseThrow(() -> new IllegalStateException(inUse(nsqd)));
      return new StartupImport(store, Optional.of(files), Optional.empty());
    } catch (IOException failure) {
      throw new IllegalStateException(
          "cannot check for nsqd's files: " + FileErrors.describe(failure));
    }
  }

  private static Optional<NsqdFiles> lock(Path nsqd) throws IOException {
    return NsqdFiles.lock(nsqd, warning -> LOG.warn("{}", warning));
  }

  /**
   * Fails if a data directory in or at nsqd's directory has an {@link ImportLog}. That log does not
   * name its store, so only the node of that data directory can continue it.
   */
  public static void requireNoLog(Path nsqd) throws IOException {
    for (Path store : List.of(nsqd, nsqd.resolve(DEFAULT_NAME))) {
      if (ImportLog.isIn(store)) {
        throw new IOException(
            ("nsqd's files in %s were imported, at least in part, by the node in %s. Start that"
                    + " node as before, and it completes the import. To import all that they"
                    + " contain now, which may repeat messages, run rm %s and repeat this command")
                .formatted(nsqd, store, ImportConflict.quoted(ImportLog.fileIn(store))));
      }
    }
  }

  private static boolean isDefaultPath(LoadedSettings loaded) {
    return loaded.values().stream()
        .filter(value -> value.key().equals("data-path"))
        .allMatch(value -> value.origin().kind() == SettingOrigin.Kind.DEFAULT);
  }

  /** For nsqd, {@code --data-path=.} is the default. For Herald, it would be a new, empty store. */
  private static void requireNoOtherStore(Path store, Path other) throws IOException {
    if (!DataDirectory.hasStore(store) && DataDirectory.hasStore(other)) {
      throw new IllegalStateException(
          ("%s has no store, but %s has one. To keep its messages, start with --data-path=%s."
                  + " For a new store, choose a directory that is neither of them")
              .formatted(store, other, ImportConflict.quoted(other)));
    }
  }

  private static String inUse(Path nsqd) {
    return ("nsqd or another Herald is still running on %s. Stop it, so that Herald can import"
            + " nsqd's messages, or give Herald another --data-path")
        .formatted(nsqd);
  }

  private static List<String> reminder(Path nsqd) {
    try {
      if (ImportRecord.read(nsqd).filter(ImportRecord::isFinished).isPresent()) {
        return List.of();
      }
    } catch (IOException unreadable) {
      // The command reports it.
    }
    return List.of(
        "a cluster does not import nsqd's files by itself; once nsqd has stopped, run herald import "
            + ImportConflict.quoted(nsqd));
  }

  /** Warnings for the startup banner. */
  public List<String> warnings() {
    return besideCluster.map(StartupImport::reminder).orElse(List.of());
  }

  /** Whether topics are being imported, during which no client can create one. Thread-safe. */
  public boolean isRunning() {
    return isRunning;
  }

  /**
   * Imports the files unless their record says that this store has them. Blocks.
   *
   * @param findTopics tells whether the store has any topic
   * @param shutdown fails when the node must stop
   * @param probes opens the health probes, which are closed after the import
   * @throws IllegalStateException with a message for the operator
   */
  public void run(
      ImportService service,
      Callable<Boolean> findTopics,
      CompletionStage<?> shutdown,
      Callable<AutoCloseable> probes)
      throws Exception {
    if (files.isEmpty() || files.get().queues().isEmpty()) {
      return;
    }
    boolean hasTopics = findTopics.call();
    Local local = new Local(store.toString(), service, shutdown.toCompletableFuture());
    try {
      var nsqd = new NsqdImport(files.get(), local, Duration.ZERO, line -> LOG.info("{}", line));
      if (ImportLog.isIn(store)) {
        AutoCloseable open = probes.call();
        try (open) {
          migrate(files.get(), nsqd, local);
        }
        if (nsqd.state() == NsqdImport.State.NEW) { // the log is complete, but had to stay
          return;
        }
      }
      if (isNeeded(nsqd, hasTopics)) {
        AutoCloseable open = probes.call();
        try (open) {
          run(nsqd, hasTopics);
        }
      }
    } catch (LaterFormatException later) {
      throw new IllegalStateException(later.getMessage());
    } catch (IOException failure) {
      throw new IllegalStateException(
          "cannot import nsqd's files in %s: %s. They are unchanged%s"
              .formatted(
                  files.get().directory(),
                  FileErrors.describe(failure),
                  mustErase
                      ? ", and nothing was kept of the import"
                      : ", and the next start resumes the import"));
    }
  }

  /**
   * With a shared store, completes the import that an {@link ImportLog} describes. Blocks. A
   * failure is only logged, because the cluster needs this node.
   */
  public void migrateInCluster(ImportService service, CompletionStage<?> shutdown) {
    try {
      if (besideCluster.isPresent() && ImportLog.isIn(store)) {
        Path directory = besideCluster.get();
        Local local = new Local(store.toString(), service, shutdown.toCompletableFuture());
        try (NsqdFiles locked =
            lock(directory).orElseThrow(() -> new IOException("another process is using them"))) {
          Duration timeout = NsqdImport.RETRY_TIMEOUT;
          migrate(locked, new NsqdImport(locked, local, timeout, LOG::info), local);
        }
      }
    } catch (IOException | BrokerException failure) {
      LOG.warn(
          "Cannot complete the import of nsqd's files in {}: {}. The next start resumes it",
          besideCluster.get(),
          failure instanceof IOException ? FileErrors.describe(failure) : failure.getMessage());
    }
  }

  private void migrate(NsqdFiles locked, NsqdImport nsqd, Local local) throws IOException {
    LOG.info("Completing the import that {} describes", ImportLog.fileIn(store));
    isRunning = true;
    try {
      new ImportMigration(
              locked, nsqd, store, (target, key) -> nsqd.retries.run(() -> local.has(target, key)))
          .run();
    } finally {
      isRunning = false;
    }
  }

  private boolean isNeeded(NsqdImport nsqd, boolean hasTopics) throws IOException {
    Path directory = files.orElseThrow().directory();
    NsqdImport.State state = nsqd.state();
    if (state == NsqdImport.State.OTHER_STORE || state == NsqdImport.State.OTHER_FILES) {
      throw new ImportConflict(nsqd.conflict(), directory, store, hasTopics);
    } else if (state == NsqdImport.State.NEW && hasTopics) {
      String problem = "%s has nsqd's files, but the store in %s already has topics";
      throw new ImportConflict(problem.formatted(directory, store), directory, store, true);
    }
    return state != NsqdImport.State.FINISHED;
  }

  private void run(NsqdImport nsqd, boolean hasTopics) throws IOException {
    Path directory = files.orElseThrow().directory();
    if (!hasTopics) {
      nsqd.deleteRecord();
      mustErase = true;
    }
    isRunning = true;
    LOG.info("Importing nsqd's files in {}", directory);
    nsqd.run();
    isRunning = false;
    mustErase = false;
    LOG.info(
        "Imported nsqd's files in {} (topics: {}, messages: {}). They are unchanged; delete"
            + " nsqd.dat and *.diskqueue.* once you no longer need them",
        directory,
        nsqd.inventory().topics(),
        nsqd.inventory().messages());
  }

  /**
   * Frees the space that a failed import has taken, which nsqd may need. This applies only if the
   * store had no topic before, and no client has used it since. The store must be closed.
   */
  public void eraseIfFailed(DataDirectory directory) {
    try {
      if (mustErase) {
        ImportRecord.delete(files.orElseThrow().directory()); // first, or a restart would resume
        directory.erase();
      }
    } catch (IOException failure) {
      LOG.warn("Cannot delete the failed import in {}: {}", store, FileErrors.describe(failure));
    }
  }

  /** Releases nsqd's lock. */
  @Override
  public void close() {
    files.ifPresent(NsqdFiles::close);
  }

  /** This node's store, whose identity cannot change while it runs. */
  private record Local(String location, ImportService service, CompletableFuture<?> shutdown)
      implements ImportTarget {
    @Override
    public StoreInfo describe() {
      return service.describe();
    }

    @Override
    public Status status(Target target) throws IOException {
      return await(target, service.status(target));
    }

    @Override
    public void declare(String siteId, Target target, boolean pauses) throws IOException {
      await(target, service.declare(target, pauses));
    }

    @Override
    public void append(String siteId, Target target, String key, ImportBatch batch)
        throws IOException {
      await(target, service.append(target, DedupKey.of(key), batch));
    }

    boolean has(Target target, String key) throws IOException {
      return await(target, service.hasRecent(target.topic(), DedupKey.of(key)));
    }

    private <T> T await(Target target, CompletionStage<T> request) throws IOException {
      try {
        CompletableFuture<T> reply = request.toCompletableFuture();
        CompletableFuture.anyOf(shutdown, reply).join();
        return reply.join();
      } catch (CompletionException failure) {
        if (Failures.unwrap(failure) instanceof BrokerException error) {
          String problem = target + ": " + error.getMessage();
          throw switch (error.reason()) {
            case NOT_STORED, NOT_AVAILABLE, OUTCOME_UNKNOWN -> new Unavailable(problem);
            default -> new IOException(problem, error);
          };
        }
        throw failure.getCause() instanceof RuntimeException cause ? cause : failure;
      }
    }
  }
}
