package io.herald.apps.api;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.http.operation.Operation;
import io.herald.http.response.HeraldJson;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The target of a command: a topic, or one of its channels if {@code channel} is not empty. */
public record Subject(String topic, String channel) {
  public static final String RULE =
      " is 1 to 64 letters, digits, '.', '_' or '-', and may end in #ephemeral";

  public static final class OfTopic {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic.")
    private String topic;

    public Subject subject() {
      return topic(spec, topic);
    }
  }

  public static final class OfChannel {
    @Mixin private OfTopic topic;

    @Parameters(
        index = "1",
        paramLabel = "CHANNEL",
        description = "The channel. TOPIC/CHANNEL also works, as one argument.")
    private String channel;

    @Spec(Spec.Target.MIXEE)
    void acceptSlash(CommandSpec command) {
      command.preprocessor(
          (reversed, spec, unused, info) -> {
            splitFirstArgument(reversed, spec);
            return false; // picocli still parses the arguments
          });
    }

    /** Splits the argument TOPIC/CHANNEL in two. Skips option values, which may be file paths. */
    private static void splitFirstArgument(List<String> reversed, CommandSpec spec) {
      int at = reversed.size() - 1;
      while (at >= 0 && reversed.get(at).startsWith("-")) {
        OptionSpec option = spec.optionsMap().get(reversed.get(at));
        at -= 1 + (option == null ? 0 : option.arity().min());
      }
      String[] names = at < 0 ? new String[0] : reversed.get(at).split("/", -1);
      if (names.length == 2) {
        reversed.set(at, names[0]);
        reversed.add(at, names[1]);
      }
    }

    public Subject subject() {
      return channel(topic.spec, topic.topic, channel);
    }
  }

  private record Done(
      String topic,
      @JsonInclude(NON_NULL) String channel,
      String done,
      @JsonInclude(NON_EMPTY) List<String> nodes) {}

  /** A topic; throws ParameterException if the name is invalid. */
  public static Subject topic(CommandSpec spec, String topic) {
    if (!TopicName.isValid(topic)) {
      String hint = topic.contains("/") ? "; this command takes no channel" : "";
      throw new ParameterException(spec.commandLine(), "TOPIC " + topic + ": a name" + RULE + hint);
    }
    return new Subject(topic, "");
  }

  /** A channel; throws ParameterException if a name is invalid. */
  public static Subject channel(CommandSpec spec, String topic, String channel) {
    String ofTopic = topic(spec, topic).topic();
    if (!ChannelName.isValid(channel)) {
      throw new ParameterException(spec.commandLine(), "CHANNEL " + channel + ": a name" + RULE);
    }
    return new Subject(ofTopic, channel);
  }

  /** A request with this topic and channel in its query. */
  public RequestTarget at(Operation operation) {
    RequestTarget ofTopic = RequestTarget.of(operation).with("topic", topic);
    return channel.isEmpty() ? ofTopic : ofTopic.with("channel", channel);
  }

  /** The same for an action that has one operation for topics, and one for channels. */
  public RequestTarget at(Operation ofTopic, Operation ofChannel) {
    return at(channel.isEmpty() ? ofTopic : ofChannel);
  }

  public String name() {
    return channel.isEmpty() ? topic : channel;
  }

  /**
   * Formats the result of an action such as "paused". Includes the node count if there are several.
   *
   * @param unchanged why the action had no effect, such as "is already paused"; otherwise empty
   */
  public String done(String action, String unchanged, List<String> nodes, boolean asJson) {
    boolean isOne = nodes.size() < 2;
    if (!asJson) {
      return (unchanged.isEmpty() ? action + " " + this : this + " " + unchanged)
          + (isOne ? "" : " on " + nodes.size() + " nodes");
    }
    return HeraldJson.text(
        new Done(
            topic,
            channel.isEmpty() ? null : channel,
            unchanged.isEmpty() ? action : "nothing",
            isOne ? List.of() : nodes));
  }

  public String missing() {
    return "topic "
        + topic
        + (channel.isEmpty() ? " does not exist" : " has no channel " + channel);
  }

  @Override
  public String toString() {
    return channel.isEmpty() ? "topic " + topic : "channel " + channel + " of topic " + topic;
  }
}
