/**
 * Converts between OTLP log requests and JSON messages (docs/guide/opentelemetry.md). Requires the
 * optional dependency opentelemetry-proto.
 *
 * <pre>
 *   OTLP/JSON ─ JsonToProtobuf ─► protobuf ─ LogMessages, LogJsonWriter ─► messages
 *                                 protobuf ◄─── LogEntry, LogJsonReader ── messages
 * </pre>
 */
package io.herald.protocol.otlp;
