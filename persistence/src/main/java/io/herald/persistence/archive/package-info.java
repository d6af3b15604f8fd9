/**
 * The archive: sealed segments as objects in S3 or in a directory. The broker decides what is
 * uploaded and deleted, through {@link io.herald.persistence.archive.SegmentArchive}.
 */
package io.herald.persistence.archive;
