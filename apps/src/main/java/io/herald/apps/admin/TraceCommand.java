package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.node.TextNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.common.text.Printable;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.MessageResponse.MessageState;
import io.herald.http.response.MessageResponse.TimelineEvent;
import io.herald.http.response.MessageResponse.TracedDeadLetter;
import io.herald.http.response.ResponseBodies.Trace;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.ChannelName;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(name = "trace", description = "Show a message and its state in each channel.")
public final class TraceCommand implements Callable<Integer> {
  private final PrintStream out;

  @Spec private CommandSpec spec;

  @Parameters(paramLabel = "TOPIC", description = "The message's topic.")
  private String topic;

  @Parameters(paramLabel = "ID", description = "The message ID, 16 hex digits.")
  private String id;

  @Mixin private NodeOptions node;

  public TraceCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException {
    RequestTarget target = Subject.topic(spec, topic).at(MessageOperations.TRACE).with("id", id);
    NodeResponses found = node.call(target);
    node.print( // a message ID exists on only one node, so there is nothing to merge
        out, found, Trace.class, (trace, same) -> trace, TraceCommand::lines);
    return 0;
  }

  private record Placed(ChannelName channel, @JsonUnwrapped MessageState place, Instant endedAt) {
    static Placed of(ChannelPlace place) {
      return new Placed(place.channel(), place.place(), place.endedAt());
    }
  }

  private record Happened(
      ChannelName channel, String at, String event, int attempts, String client, String address) {
    /** Keeps the milliseconds, because events follow each other quickly. */
    static Happened of(ChannelName channel, TimelineEvent event) {
      return new Happened(
          channel,
          event.at().toString(),
          event.event(),
          event.attempts(),
          event.clientId(),
          event.remoteAddress());
    }
  }

  private static List<String> lines(Trace trace) {
    MessageResponse message = trace.message();
    List<String> lines = new ArrayList<>();
    lines.addAll(
        TextTable.wrapped(
            "message %s of %s: partition %d, offset %d"
                .formatted(message.id(), trace.topic(), message.partition(), message.offset())));
    lines.add(
        "published %s by %s, %s"
            .formatted(
                Human.time(message.publishedAt()), sender(trace), Human.size(message.size())));
    message.publisherClientId().ifPresent(name -> lines.add("client id: " + Printable.of(name)));
    message.publisherIdentity().ifPresent(name -> lines.add("identity: " + Printable.of(name)));
    if (message.key() != null) {
      lines.add("key: " + TextNode.valueOf(message.key()));
    }
    if (!message.headers().isEmpty()) {
      lines.add("headers: " + Headers.toJson(message.headers()));
    }
    String traceId = Headers.traceId(message.headers());
    if (!traceId.isEmpty()) {
      lines.add("trace id: " + traceId);
    }
    lines.add(
        "body, %s%s: %s"
            .formatted(
                message.bodyEncoding(),
                message.bodyTruncated() ? " (truncated)" : "",
                TextNode.valueOf(message.body()))); // JSON escapes control characters
    lines.addAll(TextTable.of(trace.channels().stream().map(Placed::of).toList()).filled().lines());
    List<String> notes = notes(trace);
    if (!notes.isEmpty()) {
      lines.add("");
      notes.forEach(note -> lines.addAll(TextTable.wrapped(Printable.of(note))));
    }
    lines.addAll(timeline(trace));
    return lines;
  }

  private static String sender(Trace trace) {
    if (trace.deadLetter() != null) {
      return "Herald, as a dead letter";
    }
    String publisher = trace.message().publishedBy();
    boolean isRedriven = trace.message().onlyFor().isPresent() && publisher.equals("unknown");
    return isRedriven ? "a redrive" : publisher;
  }

  /**
   * Describes the message's failures and outcomes, and suggests commands to trace its other copies.
   */
  private static List<String> notes(Trace trace) {
    List<String> notes = new ArrayList<>();
    TracedDeadLetter own = trace.deadLetter();
    if (own != null) {
      notes.add(
          "It failed in %s/%s after %s: %s"
              .formatted(
                  own.originalTopic(),
                  own.originalChannel(),
                  TextTable.count(own.attempts(), "attempt"),
                  own.reason()));
      notes.add("  original: herald trace %s %s".formatted(own.originalTopic(), own.originalId()));
      notes.addAll(copy(own));
    }
    for (ChannelPlace each : trace.channels()) {
      if (each.reason() != null) {
        notes.add(each.channel() + ": failed: " + each.reason());
      }
      if (each.note() != null) {
        notes.add(each.channel() + ": " + each.note());
      }
      TracedDeadLetter letter = each.deadLetter();
      if (letter != null) {
        notes.add("  dead letter: herald trace %s %s".formatted(letter.topic(), letter.id()));
        notes.addAll(copy(letter));
      }
    }
    return notes;
  }

  private static List<String> copy(TracedDeadLetter letter) {
    if (letter.redrivenAs() != null) {
      return List.of(
          "  redriven: herald trace %s %s".formatted(letter.originalTopic(), letter.redrivenAs()));
    }
    return List.of(
        switch (Objects.requireNonNullElse(letter.state(), "ended")) {
          case "redriven" -> "  redriven, but its copy was not found";
          case "ended" -> "  it may have been redriven, but no copy was found";
          default -> "  no redrive is known; the dead letter's state is " + letter.state();
        });
  }

  private static List<String> timeline(Trace trace) {
    List<String> lines = new ArrayList<>();
    List<Happened> timeline =
        trace.channels().stream()
            .flatMap(each -> each.timeline().stream().map(at -> Happened.of(each.channel(), at)))
            .toList();
    if (!timeline.isEmpty()) {
      lines.add("");
      lines.addAll(
          TextTable.of(timeline)
              .only("CHANNEL", "AT", "EVENT", "ATTEMPT=ATTEMPTS", "CLIENT", "ADDRESS")
              .lines());
    }
    return lines;
  }
}
