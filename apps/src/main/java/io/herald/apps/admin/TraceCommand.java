package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.node.TextNode;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.MessageResponse.Place;
import io.herald.http.response.MessageResponse.TimelineEvent;
import io.herald.http.response.ResponseBodies.Trace;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.ChannelName;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code herald trace}: shows a message and its state in each channel. */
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
    RequestTarget target = Subject.topic(spec, topic).at("/message/trace").with("id", id);
    NodeResponses found = node.ask(target);
    node.print( // the IDs of independent nodes start at different times, so only one node has it
        out, found, Trace.class, (trace, same) -> trace, TraceCommand::lines);
    return 0;
  }

  private record Placed(ChannelName channel, @JsonUnwrapped Place place) {
    static Placed of(ChannelPlace place) {
      return new Placed(place.channel(), place.place());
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
                Human.time(message.publishedAt()),
                message.publishedBy(),
                Human.size(message.size())));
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
                TextNode.valueOf(message.body()))); // as JSON: no control characters
    lines.addAll(TextTable.of(trace.channels().stream().map(Placed::of).toList()).filled().lines());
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
