package io.herald.broker.auth;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectReader;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.broker.auth.Caller.Permission;
import io.herald.common.text.RegexSet;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What an auth server allows a client to do, and for how long.
 *
 * @param identityUrl a page about the client; may be empty
 * @param ttl how long the grant is valid; positive and at most one year
 * @param heapBytes the estimated heap usage of this grant
 */
public record AuthGrant(Caller caller, String identityUrl, Duration ttl, long heapBytes) {

  private static final String PUBLISH = "publish";
  private static final String SUBSCRIBE = "subscribe";

  /** Caps the TTL, because larger values would overflow a nanosecond clock. */
  private static final Duration TTL_MAX = Duration.ofDays(365);

  /** Heap usage of a compiled regex, and of each of its instructions. */
  private static final int REGEX_BYTES = 300;

  private static final int INSTRUCTION_BYTES = 64;

  private static final ObjectReader RESPONSES = StrictJson.readerFor(Response.class);

  /**
   * An auth server's JSON response. As in Go, unknown keys are ignored and keys are
   * case-insensitive, but a value of the wrong type is an error. A missing {@code topic} or a null
   * regex makes the response invalid, whereas in nsqd it matches everything.
   */
  record Response(
      @JsonProperty("ttl") long ttl,
      @JsonProperty("identity") String identity,
      @JsonProperty("identity_url") String identityUrl,
      @JsonProperty("authorizations") List<Entry> authorizations) {}

  record Entry(
      @JsonProperty("topic") String topic,
      @JsonProperty("channels") List<String> channels,
      @JsonProperty("permissions") List<String> permissions) {}

  static AuthGrant parse(byte[] json) throws AuthFailure {
    Response answer;
    try {
      answer = RESPONSES.readValue(json);
    } catch (IOException broken) {
      throw invalidResponse(); // drops the cause, whose message may quote the response
    }
    if (answer == null) {
      throw invalidResponse();
    }
    if (answer.ttl <= 0) {
      throw new AuthFailure("returned a ttl that is not positive");
    }
    RegexSet regexes = new RegexSet(RegexSet.FROM_OPERATOR);
    String identity = requireNonNullElse(answer.identity, "");
    String identityUrl = requireNonNullElse(answer.identityUrl, "");
    long heapBytes = (long) identity.length() + identityUrl.length();
    List<Permission> permissions = new ArrayList<>();
    for (Entry entry : orEmpty(answer.authorizations)) {
      Authorization compiled = compile(entry, regexes);
      permissions.add(compiled.permission());
      heapBytes += compiled.heapBytes();
    }
    return new AuthGrant(
        new Caller(identity, permissions, true),
        identityUrl,
        Duration.ofSeconds(Math.min(answer.ttl, TTL_MAX.toSeconds())),
        heapBytes);
  }

  private static Authorization compile(Entry entry, RegexSet regexes) throws AuthFailure {
    if (entry.topic == null) {
      throw new AuthFailure("returned an authorization without a topic");
    }
    List<String> permissions = orEmpty(entry.permissions);
    if (!Set.of(PUBLISH, SUBSCRIBE).containsAll(permissions)) {
      throw new AuthFailure("returned an unknown permission");
    }
    try {
      List<Pattern> channels = orEmpty(entry.channels).stream().map(regexes::compile).toList();
      return new Authorization(regexes.compile(entry.topic), channels, permissions);
    } catch (PatternSyntaxException wrong) {
      throw new AuthFailure("returned an invalid regex: " + wrong.getDescription());
    }
  }

  /** A missing list counts as empty; a null inside a list is an error. */
  private static <T> List<T> orEmpty(List<T> list) throws AuthFailure {
    if (list != null && list.contains(null)) {
      throw invalidResponse();
    }
    return requireNonNullElse(list, List.of());
  }

  private static AuthFailure invalidResponse() {
    return new AuthFailure("returned a body that is not a valid auth response");
  }

  /** A valid entry. As in nsqd, regexes are not anchored: "orders" also allows "old-orders". */
  private record Authorization(Pattern topic, List<Pattern> channels, List<String> permissions) {
    Permission permission() {
      Set<Role> roles = EnumSet.noneOf(Role.class);
      if (permissions.contains(PUBLISH) && hasChannel("")) { // as in nsqd
        roles.add(Role.PUBLISH);
      }
      if (permissions.contains(SUBSCRIBE)) {
        roles.add(Role.CONSUME);
      }
      return new Permission(roles, name -> topic.matcher(name).find(), this::hasChannel);
    }

    private boolean hasChannel(String name) {
      return channels.stream().anyMatch(pattern -> pattern.matcher(name).find());
    }

    long heapBytes() {
      return Stream.concat(Stream.of(topic), channels.stream())
          .mapToLong(regex -> REGEX_BYTES + (long) regex.programSize() * INSTRUCTION_BYTES)
          .sum();
    }
  }
}
