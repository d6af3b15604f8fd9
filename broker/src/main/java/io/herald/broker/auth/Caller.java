package io.herald.broker.auth;

import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A client and its permissions, which come from the callers file, an auth server or {@link
 * DefaultAccess}.
 *
 * @param name the name in the audit log and in statistics; may be empty
 * @param permissions an action is allowed if at least one of these allows it
 * @param isLimited whether the caller is limited to some topics, and denied node-wide operations
 */
public record Caller(String name, List<Permission> permissions, boolean isLimited) {
  /** An administrator of a node without {@code --auth}; see {@link DefaultAccess}. */
  public static final Caller ANONYMOUS = unnamed(Role.ADMIN);

  /** Any other client of such a node. It may do what nsqd's HTTP port lets anyone do. */
  static final Caller GUEST = unnamed(Role.PUBLISH, Role.MONITOR, Role.MANAGE);

  static final Caller CONSUMING_GUEST = GUEST.with(unnamed(Role.CONSUME));

  /** Roles for some topics; {@code channels} restricts only {@link Role#CONSUME}. */
  public record Permission(Set<Role> roles, Predicate<String> topics, Predicate<String> channels) {
    private boolean has(Role role) {
      return roles.contains(role)
          || roles.contains(Role.ADMIN)
          || (role == Role.MONITOR && roles.contains(Role.READ));
    }
  }

  public Caller {
    permissions = List.copyOf(permissions);
  }

  private static Caller unnamed(Role... roles) {
    return new Caller("", List.of(new Permission(Set.of(roles), any -> true, any -> true)), false);
  }

  /** This caller with the name and the additional permissions of another. */
  Caller with(Caller other) {
    return new Caller(
        other.name,
        Stream.concat(permissions.stream(), other.permissions.stream()).toList(),
        isLimited);
  }

  /** Whether the admin token would give this caller more rights. */
  public boolean isGuest() {
    return may(Role.MANAGE) && !may(Role.ADMIN);
  }

  /** Whether the caller may consume without any credentials, as it could from nsqd. */
  public boolean consumesAsGuest() {
    return equals(CONSUMING_GUEST);
  }

  /** Whether the caller has a role for any topic. */
  public boolean may(Role role) {
    for (Permission each : permissions) {
      if (each.has(role)) {
        return true;
      }
    }
    return false;
  }

  /** Whether the caller has a role for this topic; only consuming depends on the channel. */
  public boolean may(Role role, String topic, String channel) {
    return permissions.stream()
        .anyMatch(
            each ->
                each.has(role)
                    && each.topics.test(topic)
                    && (role != Role.CONSUME || each.channels.test(channel)));
  }

  /** Whether the caller has any role for this topic. */
  public boolean mayUse(String topic) {
    return !isLimited
        || permissions.stream().anyMatch(each -> !each.roles.isEmpty() && each.topics.test(topic));
  }

  /** Whether the caller may send messages to a channel's default dead-letter topic. */
  public boolean mayDeadLetter(TopicName topic, ChannelName channel) {
    return may(Role.PUBLISH, DeadLetterTopic.of(topic, channel, "").value(), "");
  }
}
