package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Backups, and the imports of {@code herald import} and {@code herald restore --topic}. */
public final class BackupOperations {
  private static final String TARGET =
      "channel?: ChannelName The channel; without it, the topic itself.";
  private static final String SITE = "site_id: string The store that the import has begun in.";

  public static final Operation DOWNLOAD =
      Operation.own("GET /backup", "backUp", Access.ADMIN_NODE, Reach.NONE)
          .titled(Section.NODE, "Download a backup")
          .explained(
              "The stream is one [point](storage-format.md#backups). If the node fails to complete it, the stream ends with the reason, so check a download with `herald verify --backup`.")
          .takes(
              "topic?: string[] The topics, to which their dead-letter topics are added; defaults to all.")
          .responds(
              "200: application/octet-stream: binary The point.",
              "409: NO_BACKUP",
              "503: NO_BACKUP NOT_AVAILABLE");
  public static final Operation CONTINUE =
      Operation.own("POST /backup", "continueBackup", Access.BACKUP, Reach.NONE)
          .titled(Section.NODE, "Download what a continuous backup lacks")
          .explained(
              "`herald backup` sends this request for each point in a directory or a bucket. It is not audited.")
          .takes(
              "after?: string The ID of the previous point, in 16 hexadecimal digits. The body then has only the positions that differ from that point.")
          .with(
              Part.BODY,
              "application/octet-stream: binary The position of each log that the backup has.")
          .responds(
              "200: application/octet-stream: binary The changes that make up the point.",
              "404: POINT_NOT_FOUND",
              "409: NO_BACKUP",
              "413: BODY_TOO_BIG",
              "503: NO_BACKUP NOT_AVAILABLE");
  public static final Operation RECORD =
      Operation.own("POST /backup/stored", "recordBackup", Access.BACKUP, Reach.NONE)
          .titled(Section.NODE, "Record that a backup of all topics has been stored")
          .explained(
              "`herald backup` sends this request. All nodes of a replicated cluster then export the time, and warn if it gets too old. The request is not audited.")
          .takes(
              "began: int64 When the capture began, in milliseconds since 1970.",
              "interval?: string How often a continuous backup stores a point, such as `5s`. Without it, the last known interval stays in effect.")
          .with(
              Part.HEADERS,
              "Herald-Destination?: string 16 hexadecimal digits that identify the directory with the backup. The site remembers the last 16.")
          .responds("409: NO_BACKUP", "504: OUTCOME_UNKNOWN");
  public static final Operation FORGET =
      Operation.own("DELETE /backup/stored", "forgetBackups", Access.ADMIN_NODE, Reach.NONE)
          .titled(
              Section.NODE, "Forget the time, the interval and the directories of the last backups")
          .explained(
              "This ends the warning and the alert after you have stopped making backups, or have replaced a continuous backup with daily ones. It deletes no backup.")
          .responds("409: NO_BACKUP", "504: OUTCOME_UNKNOWN");
  public static final Operation IMPORT_STORE =
      Operation.own("GET /import/store", "getImportStore", Access.MONITOR_NODE, Reach.NONE)
          .titled(Section.IMPORT, "Get the store's identity and free space")
          .explained(
              "The endpoints under `/import` serve `herald import` and `herald restore --topic`. Each is safe to repeat.")
          .responds("200: ImportStore");
  public static final Operation IMPORT_STATUS =
      Operation.own("GET /import/status", "getImportStatus", Access.MONITOR_TOPIC, Reach.NONE)
          .titled(Section.IMPORT, "Check whether a topic or channel exists and is paused")
          .takes(Shared.TOPIC, TARGET)
          .responds("200: ImportStatus")
          .with(
              Part.FIELDS,
              "exists: boolean",
              "paused: boolean",
              "available_bytes: int64|null What the topic can receive within its `limit-bytes`; null without a limit.",
              "incarnation: int64 Changes each time the topic is created again; 0 if it is unknown.",
              "trimmed: boolean Whether retention or a size limit has removed any of the topic's messages.");
  public static final Operation IMPORT_MARKERS =
      Operation.own("GET /import/markers", "listImportMarkers", Access.SEARCH_TOPIC, Reach.NONE)
          .titled(Section.IMPORT, "List the cancellations by key that a partition retains")
          .explained("A restore leaves out the reminders that they cancel.")
          .takes(
              Shared.TOPIC,
              "partition?: 0..1024=0 The partition; 1024 is the overflow.",
              "segment?: int64 The `next_segment` of the previous page.",
              "event?: int64 The `next_event` of the previous page.")
          .responds("200: ImportMarkers", "404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND");
  public static final Operation IMPORT_DECLARE =
      Operation.own("POST /import/declare", "declareImport", Access.ADMIN_TOPIC, Reach.NONE)
          .titled(Section.IMPORT, "Create a topic or channel unless it exists")
          .explained("A new channel starts at the topic's oldest message.")
          .takes(Shared.TOPIC, TARGET, SITE, "pause?: boolean=false Also pause it.")
          .responds("409: DIFFERENT_STORE");
  public static final Operation IMPORT_MESSAGES =
      Operation.own("POST /import/messages", "importMessages", Access.IMPORT, Reach.NONE)
          .titled(Section.IMPORT, "Store messages for one channel, or for all channels of a topic")
          .explained(
              "The messages keep their timestamps, and the topic's publish limit does not apply. Messages that would exceed its `limit-bytes` get 400.")
          .takes(
              Shared.TOPIC,
              TARGET,
              SITE,
              "once: string A deduplication key of up to 128 characters. With `layout=full`, one of letters, digits, dots, dashes and underscores also appears in the `published_by` of the messages.",
              "partition?: 0..1024=0 The partition, which must exist; 1024 is the overflow.",
              "layout?: enum(plain,full,dead_letters)=plain With `full`, messages also have due times, partition keys and headers. `dead_letters` is the same for dead letters that can be redriven. It allows no `channel`, and the caller must be allowed to use the topics that the dead letters name.",
              "origins?: boolean=false Whether each message ends with when it was first stored in nanoseconds (8 bytes), when its TTL began in milliseconds or 0 (8 bytes), its attempts (2 bytes) and its failures (2 bytes). It needs another layout than `plain`.")
          .with(
              Part.BODY,
              "application/octet-stream: binary Each message is its size (4 bytes), its timestamp in nanoseconds (8 bytes) and its body, with big-endian numbers. Unless the layout is `plain`, each body is followed by a due time in milliseconds (8 bytes), a partition key and headers as JSON, the last two each after its size (2 bytes). A request has at most 1 MiB plus one message, and 16,384 messages.")
          .responds(Shared.NO_CHANNEL, "409: DIFFERENT_STORE", "413: BODY_TOO_BIG")
          .with(Part.RESPONSE_HEADERS, "Herald-Message-Id: MessageId The ID of the first message.");

  private BackupOperations() {}
}
