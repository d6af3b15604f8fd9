package io.herald.http.operation;

/** The parameters and errors that several features have. */
final class Shared {
  static final String TOPIC = "topic: TopicName The topic.";
  static final String THIS_NODE =
      "this_node?: boolean=false Accept that only this node runs the schedules. A node that has independent peers requires it.";
  static final String RESTORED =
      "Herald-Restored?: string Set by `herald restore`, to keep stored values that are otherwise rejected as likely mistakes, such as `dead-letter-topic=-`.";
  static final String RANGE_END =
      "to?: string The last time in the range, in one of the forms of `Position`. A time without a fraction includes its whole second.";
  static final String NO_TOPIC = "404: TOPIC_NOT_FOUND";
  static final String NO_CHANNEL = "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND";
  static final String CHANNEL = TOPIC + "\nchannel: ChannelName The channel.";
  static final String CONFIRMED =
      "dry_run?: boolean=false Only report what would happen.\n"
          + "confirm?: boolean=false Proceed even if this discards unfinished messages.";
  static final String DEAD_LETTERS =
      "id?: MessageId[] Only dead letters with one of these IDs, either the original's or the dead letter's; up to 100.\n"
          + "reason?: string[] Only dead letters with exactly one of these reasons or reason shapes; up to 100.";
  static final String CONTENT =
      """
      contains?: string Text that the body must contain, ignoring case; up to 4,096 characters, as for the other filters.
      field?: string The path of a JSON field, such as `a.b`. Requires `value`.
      value?: string The value that the field must have.
      key?: string The partition key that the message must have.
      header?: string A header that the message must have, as `NAME=VALUE`.""";

  private Shared() {}
}
