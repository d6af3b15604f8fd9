/**
 * Backups of the embedded and the replicated store (docs/design/backups.md). A <em>point</em> is a
 * consistent copy of all logs, and consists of {@link io.herald.persistence.backup.Piece}s.
 *
 * <pre>
 *  on a node                                in the herald command
 *  LocalBackupPart ─► Backup ── stream ──► BackupStream ─► a file ─────────┐
 *  (one per Raft group)  ▲                 └─► BackupWriter ─► Destination ┴─► Restore, PointCheck
 *                        └───── positions ──────────┘
 * </pre>
 *
 * <p>{@link io.herald.persistence.backup.ContinuousBackup} is the loop around the writer, and
 * {@link io.herald.persistence.backup.Standby} the one around a restore. They print nothing, and
 * tell a listener what happens.
 *
 * <p>A stream contains what the caller's positions lack, so a backup file is a point that was taken
 * without any. Logs are identified by their events, not by their files, which differ between
 * replicas and change with compression.
 */
package io.herald.persistence.backup;
