/**
 * The embedded store: an Akka Persistence journal, snapshot store and read journal over append-only
 * files.
 *
 * <pre>
 *  persist()        a partition's messages       replay, queries, deletions, snapshots, deleted ids
 *     │                   │                          │ (herald.store-dispatcher)
 *  EmbeddedJournal     EventWriter                   │
 *     │  serialize on the actor's loop               ▼
 *  EmbeddedStore ─── one EventLog per persistence id, recovered at first use
 *     │                                              ▲
 *     ├─ CachedCommit (process) writes at once ──────┤ publishes an EventLog.View: what readers see
 *     └─ GroupCommit  (power)   writes and forces ───┘
 *                        BackgroundSync forces the rest within sync-interval, completes indexes
 * </pre>
 *
 * <p>An event becomes a LogRecord. The EventLog of its persistence id reserves a position for it in
 * its newest LogFile. The CommitLog of the node, a write-ahead log, makes it durable with one fsync
 * for all persistence ids, and it is written back to its position later. All file operations go
 * through Storage, and StoreMonitor reports those that fail or stall.
 *
 * <p>On disk: {@link io.herald.persistence.journal.DataDirectory} (layout), LogFile and LogRecord
 * (bytes), SparseIndex and DeletionMark (sidecars), EscapedName (directory names). After a crash:
 * CommitReplay and LogRecovery. All damage that they or a reader find is reported as a {@link
 * io.herald.persistence.journal.RepairReport}.
 *
 * <p>Start at {@link io.herald.persistence.journal.EmbeddedStore}. A data directory is opened
 * before the actor system ({@link io.herald.persistence.journal.DataDirectory#open}), handed to it
 * ({@link io.herald.persistence.journal.EmbeddedStoreSetup}) and closed after it has terminated.
 */
package io.herald.persistence.journal;
