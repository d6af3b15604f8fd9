/**
 * The archive: sealed segments as objects in S3 or in a directory. The broker decides what is
 * uploaded and deleted, through {@link io.herald.persistence.archive.SegmentArchive}.
 *
 * <pre>
 *  upload:  log files ─► LogBundle ───────────────────────► ObjectStore (S3Store, DirectoryStore)
 *  read:    events ◄──── LogBundleReader ◄── RangeReader ◄──┘
 * </pre>
 *
 * <p>Every call to an object store blocks, so it runs on Workers, which also enforce the timeout.
 */
package io.herald.persistence.archive;
