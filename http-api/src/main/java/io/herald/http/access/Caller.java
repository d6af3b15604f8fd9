package io.herald.http.access;

import com.google.re2j.Pattern;
import java.util.List;
import java.util.Set;

/**
 * An authorized caller.
 *
 * @param topics allowed topics, as regular expressions that match the whole name; empty = all
 *     topics and the node itself
 */
public record Caller(String name, Set<Role> roles, List<Pattern> topics) {
  /** The caller used when authentication is disabled. */
  public static final Caller ANONYMOUS = new Caller("", Set.of(Role.ADMIN), List.of());

  public Caller {
    roles = Set.copyOf(roles);
    topics = List.copyOf(topics);
  }

  public boolean may(Role role) {
    return roles.contains(role) || roles.contains(Role.ADMIN);
  }

  /** Whether the caller is limited to some topics and has no access to node-wide endpoints. */
  public boolean isLimited() {
    return !topics.isEmpty();
  }

  public boolean mayUse(String topic) {
    return topics.isEmpty() || topics.stream().anyMatch(pattern -> pattern.matches(topic));
  }
}
