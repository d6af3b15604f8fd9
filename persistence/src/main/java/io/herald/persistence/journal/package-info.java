/**
 * The embedded store: an Akka Persistence journal, snapshot store and read journal over append-only
 * files.
 *
 * <pre>
 *  persist()        a partition's messages       replay, queries, deletions, snapshots, purges
 *     │                   │                          │ (herald.store-dispatcher)
 *  EmbeddedJournal     EventWriter                   │
 *     │  serialize on the actor's loop               ▼
 *  EmbeddedStore ─── one EventLog per persistence ID, recovered at first use
 *     │                                              ▲
 *     ├─ CachedCommit (process) writes directly ─────┤ publishes an EventLog.View: what readers see
 *     └─ GroupCommit  (power)   writes and fsyncs ───┘
 *                        BackgroundSync fsyncs the rest within sync-interval, completes indexes
 * </pre>
 *
 * <p>An event becomes a LogRecord. The EventLog of its persistence ID reserves a position for it in
 * its newest LogFile. The CommitLog (the node's write-ahead log) makes it durable with one fsync
 * for all persistence IDs, and it is written back to its position later. All file operations go
 * through Storage, and StoreMonitor reports those that fail or stall.
 *
 * <p>On disk: {@link io.herald.persistence.journal.DataDirectory} (layout), LogFile and LogRecord
 * (bytes), SparseIndex and DeletionMark (sidecars), EscapedName (directory names). After a crash:
 * CommitReplay and LogRecovery. Any damage found during recovery or reading is reported as a {@link
 * io.herald.persistence.journal.RepairReport}.
 *
 * <p>Start at {@link io.herald.persistence.journal.EmbeddedStore}. A data directory is opened
 * before the actor system ({@link io.herald.persistence.journal.DataDirectory#open}), passed to it
 * ({@link io.herald.persistence.journal.EmbeddedStoreSetup}) and closed after it has terminated.
 *
 * <p>After a failed fsync, Linux marks the pages as clean. Each LogFile therefore tracks its
 * durable length, and EventLog rewrites everything after it before the next fsync counts.
 *
 * <p>The {@link io.herald.persistence.journal.Compressor} replaces sealed log files with
 * CompressedFiles, which FileHandles presents with their original bytes and positions.
 *
 * <p>A backup pins logs with hard links ({@link io.herald.persistence.journal.PinnedLogs}), and
 * copies their records.
 */
package io.herald.persistence.journal;
