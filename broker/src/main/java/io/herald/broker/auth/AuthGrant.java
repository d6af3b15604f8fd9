package io.herald.broker.auth;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectReader;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.protocol.text.RegexSet;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What an auth server allows a client to do, and for how long.
 *
 * @param identity the client's name, for people; may be empty
 * @param identityUrl a page about the client; may be empty
 * @param ttl how long the grant is valid; above zero, at most a year
 * @param authorizations a client may do what any of them allows
 */
public record AuthGrant(
    String identity, String identityUrl, Duration ttl, List<Authorization> authorizations) {
  private static final String PUBLISH = "publish";
  private static final String SUBSCRIBE = "subscribe";

  /** Caps longer times, which would overflow a clock that counts nanoseconds. */
  private static final Duration TTL_MAX = Duration.ofDays(365);

  /** Heap of a compiled regex, and of each instruction in it. */
  private static final int REGEX_BYTES = 300;

  private static final int INSTRUCTION_BYTES = 64;

  private static final ObjectReader ANSWERS = StrictJson.readerFor(Answer.class);

  /**
   * The JSON of an auth server. Like Go, it ignores unknown keys and the case of keys, but not a
   * value of a wrong type. It is stricter than nsqd, where a missing {@code topic} or a null among
   * the regexes matches everything: here they make the answer invalid.
   */
  record Answer(
      @JsonProperty("ttl") long ttl,
      @JsonProperty("identity") String identity,
      @JsonProperty("identity_url") String identityUrl,
      @JsonProperty("authorizations") List<Entry> authorizations) {}

  record Entry(
      @JsonProperty("topic") String topic,
      @JsonProperty("channels") List<String> channels,
      @JsonProperty("permissions") List<String> permissions) {}

  /**
   * One entry of the answer: what the client may do with topics whose names match a regex. As in
   * nsqd, regexes are not anchored: {@code orders} also allows {@code old-orders}.
   */
  public record Authorization(
      Pattern topic, List<Pattern> channels, boolean publishes, boolean subscribes) {}

  /**
   * Reads an answer.
   *
   * @throws AuthFailure if it is not a valid answer
   */
  static AuthGrant parse(byte[] json) throws AuthFailure {
    Answer answer;
    try {
      answer = ANSWERS.readValue(json);
    } catch (IOException broken) {
      throw notUnderstood(); // without its message, which may quote the answer
    }
    if (answer == null) {
      throw notUnderstood();
    }
    if (answer.ttl <= 0) {
      throw new AuthFailure("answered with a ttl that is not above 0");
    }
    RegexSet regexes = new RegexSet(RegexSet.FROM_OPERATOR);
    List<Authorization> compiled = new ArrayList<>();
    for (Entry entry : orEmpty(answer.authorizations)) {
      compiled.add(compile(entry, regexes));
    }
    return new AuthGrant(
        requireNonNullElse(answer.identity, ""),
        requireNonNullElse(answer.identityUrl, ""),
        Duration.ofSeconds(Math.min(answer.ttl, TTL_MAX.toSeconds())),
        List.copyOf(compiled));
  }

  private static Authorization compile(Entry entry, RegexSet regexes) throws AuthFailure {
    if (entry.topic == null) {
      throw new AuthFailure("answered with an authorization without topic");
    }
    List<String> permissions = orEmpty(entry.permissions);
    if (!Set.of(PUBLISH, SUBSCRIBE).containsAll(permissions)) {
      throw new AuthFailure("answered with an unknown permission");
    }
    try {
      List<Pattern> channels = orEmpty(entry.channels).stream().map(regexes::compile).toList();
      return new Authorization(
          regexes.compile(entry.topic),
          channels,
          permissions.contains(PUBLISH) && matchesAny(channels, ""), // as in nsqd
          permissions.contains(SUBSCRIBE));
    } catch (PatternSyntaxException wrong) {
      throw new AuthFailure("answered with an invalid regex: " + wrong.getDescription());
    }
  }

  /** A missing list counts as empty; a null inside a list is an error. */
  private static <T> List<T> orEmpty(List<T> list) throws AuthFailure {
    if (list != null && list.contains(null)) {
      throw notUnderstood();
    }
    return requireNonNullElse(list, List.of());
  }

  private static AuthFailure notUnderstood() {
    return new AuthFailure("answered with JSON that is not an auth server's");
  }

  public boolean allowsPublish(String topic) {
    return authorizations.stream()
        .anyMatch(entry -> entry.publishes && entry.topic.matcher(topic).find());
  }

  public boolean allowsSubscribe(String topic, String channel) {
    return authorizations.stream()
        .anyMatch(
            entry ->
                entry.subscribes
                    && entry.topic.matcher(topic).find()
                    && matchesAny(entry.channels, channel));
  }

  private static boolean matchesAny(List<Pattern> patterns, String text) {
    return patterns.stream().anyMatch(pattern -> pattern.matcher(text).find());
  }

  /** An estimate of the heap that this grant takes, in bytes. */
  public long heapBytes() {
    return identity.length()
        + identityUrl.length()
        + authorizations.stream()
            .flatMap(entry -> Stream.concat(Stream.of(entry.topic), entry.channels.stream()))
            .mapToLong(regex -> REGEX_BYTES + (long) regex.programSize() * INSTRUCTION_BYTES)
            .sum();
  }

  /** The number of entries, which nsqd calls {@code permission_count}. */
  public int permissionCount() {
    return authorizations.size();
  }
}
