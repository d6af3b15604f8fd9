package io.herald.http.operation;

import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;

/**
 * The access that a route requires of its caller. Cross-site browser requests are rejected unless
 * {@link #allowsCrossSite} is true, which it is for cheap routes that change nothing.
 */
public enum Access {
  /** No authentication; for health probes. */
  OPEN(null, false, false),
  /** Any authenticated caller. Unauthenticated callers cannot discover which paths exist. */
  KNOWN(null, false, false),
  /** Looking up the nodes of the query's topic, to consume from them or publish to them. */
  FIND_TOPIC(null, true, false),
  /**
   * Listing the channels of the query's topic. An nsqd does this before it delivers a new topic's
   * first message, and can use neither a token nor TLS. A request from the address of a registered
   * nsqd therefore needs neither.
   */
  FIND_CHANNELS(Role.MONITOR, true, false),
  /** Monitoring, including by callers that are limited to some topics. */
  MONITOR_ANY(Role.MONITOR, false, false),
  /** Monitoring the query's topics, or the whole node if it names none. */
  MONITOR_TOPIC(Role.MONITOR, true, false),
  /**
   * Like {@link #MONITOR_TOPIC}, but without a topic the route returns the topics that the caller
   * may use.
   */
  MONITOR_OWN_TOPICS(Role.MONITOR, true, false),
  /** Monitoring the whole node. */
  MONITOR_NODE(Role.MONITOR, false, true),
  /** Reading statistics of the query's topic that may contain the headers of its messages. */
  READ_TOPIC(Role.READ, true, false),
  /** Reading node-wide data that may quote messages, such as the filters in the audit log. */
  READ_NODE(Role.READ, false, true),
  /** Reading or counting the messages of the query's topic, which may cause heavy disk reads. */
  SEARCH_TOPIC(Role.READ, true, false),
  /** Like {@link #SEARCH_TOPIC}, but for the whole node. */
  SEARCH_NODE(Role.READ, false, true),
  /** Publishing to the query's topic. */
  PUBLISH(Role.PUBLISH, true, false),
  /** Consuming from a channel of the query's topic. */
  CONSUME(Role.CONSUME, true, false),
  /** A change to the query's topic that NSQ's own API has, and that reveals no message. */
  MANAGE_TOPIC(Role.MANAGE, true, false),
  /** The same for the node, or inspecting its process. */
  MANAGE_NODE(Role.MANAGE, false, true),
  /** Any other change to the query's topic. */
  ADMIN_TOPIC(Role.ADMIN, true, false),
  /** Importing messages into the query's topic. Its many batches would flood the audit log. */
  IMPORT(Role.ADMIN, true, false),
  /** A request that a continuous backup repeats so often that it would flood the audit log. */
  BACKUP(Role.ADMIN, false, true),
  /** A change for which the route itself checks the topics, because the query names none. */
  ADMIN_ANY(Role.ADMIN, false, false),
  /** Any other change to the node, or a backup. */
  ADMIN_NODE(Role.ADMIN, false, true);

  private final Role role;
  private final boolean ofTopic;
  private final boolean ofNode;

  Access(Role role, boolean ofTopic, boolean ofNode) {
    this.role = role;
    this.ofTopic = ofTopic;
    this.ofNode = ofNode;
  }

  /** The role that the route needs; null if any caller may use it. */
  public Role role() {
    return role;
  }

  /** Whether the query's names matter. An auth server limits what a guest may consume. */
  public boolean dependsOnNames(Caller caller) {
    return caller.isLimited() || (this == CONSUME && caller.isGuest());
  }

  /** Whether a caller may use the route; the topic and channel are empty if the query has none. */
  public boolean isGranted(Caller caller, String topic, String channel) {
    if (role != null && !caller.may(role)) {
      return false;
    }
    if (!dependsOnNames(caller) || (this == MONITOR_OWN_TOPICS && topic.isEmpty())) {
      return true;
    }
    if (!ofTopic) {
      return !ofNode;
    }
    return (!topic.isEmpty() || !caller.isLimited())
        && (role == null ? caller.mayUse(topic) : caller.may(role, topic, channel));
  }

  /** Whether other sites may link to the route. */
  public boolean allowsCrossSite() {
    return switch (this) {
      case SEARCH_TOPIC, SEARCH_NODE, PUBLISH, CONSUME -> false;
      case MANAGE_TOPIC, MANAGE_NODE -> false;
      case ADMIN_TOPIC, IMPORT, BACKUP, ADMIN_ANY, ADMIN_NODE -> false;
      case OPEN, KNOWN, FIND_TOPIC, FIND_CHANNELS -> true;
      case MONITOR_ANY, MONITOR_TOPIC, MONITOR_OWN_TOPICS, MONITOR_NODE -> true;
      case READ_TOPIC, READ_NODE -> true;
    };
  }

  /** Whether a route may fan out to all partitions. Consumers are charged by the broker instead. */
  public boolean mayFanOut() {
    return this == MONITOR_OWN_TOPICS
        || this == MONITOR_TOPIC
        || this == READ_TOPIC
        || this == SEARCH_TOPIC
        || this == MANAGE_TOPIC
        || this == ADMIN_TOPIC;
  }

  /** Whether the caller must be allowed to use the query's topic. */
  public boolean isForTopic() {
    return ofTopic;
  }

  /** Whether permitted requests are also audited. */
  public boolean isAudited() {
    return role == Role.MANAGE || (role == Role.ADMIN && this != IMPORT && this != BACKUP);
  }
}
