package io.herald.multijvm.model;

/** A difference between a node and the model. */
final class Finding extends AssertionError {
  /** The broken rule. A script is shrunk only to one that breaks the same rule. */
  enum Rule {
    /** An acknowledged message was never finished, and nothing allows its removal. */
    LOST,
    /** A message was delivered that is finished, removed, rejected or was never published. */
    UNEXPECTED,
    /** A message was stored twice, or redelivered without a cause. */
    DUPLICATE,
    /** A message overtook an unfinished one with the same key. */
    ORDER,
    PAUSED,
    EARLY,
    EXPIRED,
    /** A channel did not drain, publishes stayed rejected, or a fault spread too far. */
    STUCK,
    /** A response contradicts the model. */
    RESPONSE,
    /** A node exited, logged a stack trace or misused the archive. */
    NODE
  }

  final Rule rule;

  Finding(Rule rule, String text) {
    super(rule + ": " + text);
    this.rule = rule;
  }
}
