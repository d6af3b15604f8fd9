package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Publishing, and canceling a deferred publish. */
public final class PublishOperations {
  private static final String RETRY_AFTER =
      "Retry-After?: integer With status 429, the seconds until the publish limit may allow a retry.";
  private static final String ENCODING =
      "Content-Encoding?: enum(gzip,deflate,zstd,identity) The compression of the body. Messages are stored and delivered decompressed.";
  private static final String MESSAGE =
      "text/plain: string The message, up to `--max-msg-size`.\n"
          + "application/octet-stream: binary";
  private static final String PUBLISHED =
      "Herald-Message-Id?: MessageId The ID of the message, or of the first one in a batch.\n"
          + "Herald-Duplicate?: enum(true) Present if the deduplication key was already known.";
  private static final String SKIPPED =
      "Herald-Skipped?: int64 The number of messages that `skip_oversized` has discarded.\n"
          + "Herald-Skipped-Positions?: string The line or message numbers of the first 100 of them, counted from 1 and separated by commas.";
  private static final String BATCH_HEADERS =
      "Idempotency-Key?: Key The same as `once`.\n"
          + "Herald-Key?: string The partition key, URL-encoded, if the query has neither `key` nor `partition`.\n"
          + ENCODING;
  private static final String PUB_HEADERS =
      BATCH_HEADERS
          + "\ntraceparent?: string W3C trace context, which becomes a message header.\n"
          + "tracestate?: string W3C trace state, which becomes a message header.";
  private static final String PUB_RESPONSES =
      """
      200: text/plain: string `OK`.
      400: MISSING_ARG_TOPIC INVALID_TOPIC MSG_EMPTY INVALID_DEFER BAD_KEY BAD_OPTION INVALID_JSON_HEADER INVALID_REQUEST BAD_ENCODING INVALID_EVENT
      413: MSG_TOO_BIG BODY_TOO_BIG
      415: UNSUPPORTED_ENCODING UNSUPPORTED_EVENT_FORMAT
      429: RATE_LIMITED""";
  private static final String PUBLISHING =
      Shared.TOPIC
          + "\ndefer?: int64=0 The delay before delivery in milliseconds, up to `--max-defer-timeout`.\n"
          + "at?: string The time of delivery, in RFC 3339 or Unix milliseconds, up to `--max-defer-timeout` ahead. A past time means now. Not allowed with `defer`.\n"
          + "replace?: boolean=false Also cancel the undelivered deferred messages with this `key`, in the same write.\n"
          + "key?: Key The partition key. Messages with the same key go to the same partition.\n"
          + "once?: Key The deduplication key. A repeated publish with this key is not stored again.\n"
          + "headers?: HeaderParameters Message headers, each sent as `header.NAME=VALUE`.\n"
          + "partition?: 0..1023 The partition of an existing topic, as in Youzan's NSQ. Not allowed with `key`, `once`, `defer` or `at`.\n"
          + "ext?: string Message headers as a JSON object, as in Youzan's NSQ. Request headers named `X-Nsqext-NAME` also become message headers.";

  public static final Operation PUB =
      Operation.nsq("POST /pub", "publish", Access.PUBLISH, Reach.ONE_OF_TOPIC)
          .titled(Section.PUBLISHING, "Publish a message")
          .explained(
              "The topic is created if necessary. The response is sent after the message is stored. A request with `ce-*` headers or the content type `application/cloudevents+json` publishes a CloudEvent. One with `application/cloudevents-batch+json` is handled like an `/mpub`.")
          .takes(PUBLISHING)
          .with(Part.HEADERS, PUB_HEADERS)
          .with(Part.BODY, MESSAGE)
          .responds(PUB_RESPONSES)
          .with(Part.RESPONSE_HEADERS, PUBLISHED)
          .with(Part.ERROR_HEADERS, RETRY_AFTER);
  public static final Operation MPUB =
      Operation.nsq("POST /mpub", "publishBatch", Access.PUBLISH, Reach.NONE)
          .titled(Section.PUBLISHING, "Publish several messages")
          .explained(
              "Up to 5 MiB is stored atomically. If a larger body fails partway, the response header `Herald-Published` gives the number of messages that were stored. The keys and headers apply to the whole batch. With the content type `application/cloudevents-batch+json`, the body is a JSON array of CloudEvents.")
          .takes(
              PUBLISHING,
              "binary?: boolean=false Whether the body has the binary format.",
              "skip_oversized?: boolean=false Whether to discard the messages above `--max-msg-size` and store the others, instead of rejecting the request.")
          .with(Part.HEADERS, BATCH_HEADERS)
          .with(
              Part.BODY,
              "text/plain: string One message per line.",
              "application/octet-stream: binary With `binary=true`, a 4-byte count, and then each message after its 4-byte size.")
          .responds(
              "200: text/plain: string `OK`.",
              "400: MISSING_ARG_TOPIC INVALID_TOPIC INVALID_DEFER BAD_KEY BAD_OPTION INVALID_JSON_HEADER INVALID_REQUEST BAD_ENCODING INVALID_EVENT",
              "413: MSG_TOO_BIG BODY_TOO_BIG BAD_BODY BAD_MESSAGE",
              "415: UNSUPPORTED_ENCODING UNSUPPORTED_EVENT_FORMAT",
              "429: RATE_LIMITED")
          .with(Part.RESPONSE_HEADERS, PUBLISHED, SKIPPED)
          .with(
              Part.ERROR_HEADERS,
              SKIPPED,
              "Herald-Published?: int64 The number of messages that were stored before the error.",
              RETRY_AFTER);
  public static final Operation PUB_EXT =
      Operation.youzan("POST /pub_ext", "publishExt", Access.PUBLISH, Reach.NONE)
          .titled(Section.PUBLISHING, "Publish a message (Youzan's name for /pub)")
          .explained(PUB.text().description())
          .takes(PUBLISHING)
          .with(Part.HEADERS, PUB_HEADERS)
          .with(Part.BODY, MESSAGE)
          .responds(PUB_RESPONSES)
          .with(Part.RESPONSE_HEADERS, PUBLISHED)
          .with(Part.ERROR_HEADERS, RETRY_AFTER);
  public static final Operation CANCEL =
      Operation.own("POST /message/cancel", "cancelByKey", Access.PUBLISH, Reach.TOPIC)
          .titled(Section.PUBLISHING, "Cancel the deferred messages with a key")
          .explained(
              "Applies to the earlier deferred publishes with this partition key, in every channel that has not delivered them. It succeeds even if there are none. They count as deferred until they are due.")
          .takes(Shared.TOPIC, "key: Key The partition key.")
          .responds("200: KeyCancellation", Shared.NO_TOPIC)
          .with(Part.FIELDS, "topic: TopicName", "key: string")
          .auditedAs("cancel", "canceled", "deferred messages in %s");
  public static final Operation LOGS =
      Operation.otlp("POST /v1/logs", "exportLogs", Access.PUBLISH, Reach.NONE)
          .titled(Section.PUBLISHING, "Publish OpenTelemetry logs")
          .explained(
              "Implements OTLP/HTTP. Each log record becomes a JSON message, whose publisher and partition key are its `service.name`. The response has the encoding of the request. After 503 or 504, some records may be stored; send the same request again. Unknown parameters are rejected.")
          .takes("topic?: TopicName The topic. Required unless the header names it.")
          .with(
              Part.HEADERS, "Herald-Topic?: TopicName The topic, if the query has none.", ENCODING)
          .with(
              Part.BODY,
              "application/x-protobuf: binary An `ExportLogsServiceRequest`, up to 20 MiB or a larger `--max-body-size`.",
              "application/json: any{}")
          .responds(
              "200: application/x-protobuf: binary An `ExportLogsServiceResponse`. Its partial success counts the rejected records, and warns of ignored content.",
              "200: application/json: any{}",
              "400: MISSING_ARG_TOPIC INVALID_ARG_TOPIC INVALID_ARG BAD_BODY BAD_ENCODING",
              "413: BODY_TOO_BIG",
              "415: UNSUPPORTED_MEDIA_TYPE UNSUPPORTED_ENCODING",
              "default: application/x-protobuf: binary",
              "default: application/json: OtlpStatus")
          .with(
              Part.RESPONSE_HEADERS,
              "Herald-Message-Id?: MessageId The ID of the first message, unless an earlier attempt stored it.")
          .with(
              Part.ERROR_HEADERS,
              "Retry-After?: integer With the code `RATE_LIMITED`, the seconds until the publish limit may allow a retry.");

  private PublishOperations() {}
}
