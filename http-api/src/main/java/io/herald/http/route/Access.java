package io.herald.http.route;

import io.herald.http.access.Caller;
import io.herald.http.access.Role;

/**
 * The access that a route demands of its caller. Browsers send requests for web pages of other
 * sites, too: these are refused unless {@link #isForPages}, because the route changes nothing and
 * costs little.
 */
public enum Access {
  /** None: probes. */
  OPEN(null, false, false),
  /** Any known caller. Unknown callers do not learn which paths exist. */
  KNOWN(null, false, false),
  /** Finding the nodes of the query's topic, to read from them or to publish there. */
  FIND_TOPIC(null, true, false),
  /** Reading, also by callers who are limited to some topics. */
  READ_ANY(Role.READ, false, false),
  /** Reading the query's topics, or the whole node if it names none. */
  READ_TOPIC(Role.READ, true, false),
  /** The same, but without a topic the route answers with those that the caller may use. */
  READ_OWN_TOPICS(Role.READ, true, false),
  /** Reading node-wide data. */
  READ_NODE(Role.READ, false, true),
  /** Reading messages of the query's topic, or counting them, which may read much from the disk. */
  SEARCH_TOPIC(Role.READ, true, false),
  /** The same for the whole node. */
  SEARCH_NODE(Role.READ, false, true),
  /** Publishing to the query's topic. Pages of other sites may, as with nsqd (decision 30). */
  PUBLISH(Role.PUBLISH, true, false),
  /** Taking messages from a channel of the query's topic. */
  CONSUME(Role.CONSUME, true, false),
  /** Changing the query's topic. */
  ADMIN_TOPIC(Role.ADMIN, true, false),
  /** Changing the node, or inspecting its process. */
  ADMIN_NODE(Role.ADMIN, false, true);

  private final Role role;
  private final boolean ofTopic;
  private final boolean ofNode;

  Access(Role role, boolean ofTopic, boolean ofNode) {
    this.role = role;
    this.ofTopic = ofTopic;
    this.ofNode = ofNode;
  }

  /** Whether a caller may use the route for this topic; empty if the query has none. */
  boolean isGranted(Caller caller, String topic) {
    if (role != null && !caller.may(role)) {
      return false;
    }
    if (!caller.isLimited()) {
      return true;
    }
    if (this == READ_OWN_TOPICS && topic.isEmpty()) {
      return true;
    }
    return ofTopic ? !topic.isEmpty() && caller.mayUse(topic) : !ofNode;
  }

  /** Whether browsers may use the route on behalf of another site's page. */
  boolean isForPages() {
    return switch (this) {
      case SEARCH_TOPIC, SEARCH_NODE, CONSUME, ADMIN_TOPIC, ADMIN_NODE -> false;
      case OPEN, KNOWN, FIND_TOPIC, PUBLISH -> true;
      case READ_ANY, READ_TOPIC, READ_OWN_TOPICS, READ_NODE -> true;
    };
  }

  /** Whether a route may fan out to all partitions. Consumers are charged by the broker instead. */
  boolean mayAskAllPartitions() {
    return this == READ_OWN_TOPICS
        || this == READ_TOPIC
        || this == SEARCH_TOPIC
        || this == ADMIN_TOPIC;
  }

  /** Whether granted requests are audited, too. */
  boolean isAudited() {
    return role == Role.ADMIN;
  }
}
