package io.herald.persistence.cassandra;

/** Thrown when Cassandra cannot be used. The message is a one-line explanation for the operator. */
public final class CassandraException extends Exception {
  private static final long serialVersionUID = 1L;

  public CassandraException(String line) {
    super(line);
  }

  /** Creates an exception whose message already explains the cause. */
  public CassandraException(String line, Throwable cause) {
    super(line);
    addSuppressed(cause);
  }
}
