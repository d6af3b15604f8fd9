package io.herald.persistence;

/**
 * Configuration paths of the store's plugins, such as {@code herald.journal}. An empty path means
 * Akka Persistence's default plugin.
 *
 * @param journal where events are written
 * @param snapshot where snapshots are written
 * @param query where events are read without the actor that wrote them
 * @param eventBytesMax the largest write that the journal accepts, in bytes
 */
public record PersistencePlugins(String journal, String snapshot, String query, int eventBytesMax) {
  /** The plugins that {@code akka.persistence} names as defaults. */
  public static final PersistencePlugins DEFAULTS = new PersistencePlugins("", "", "");

  /** Plugins without a known size limit. */
  public PersistencePlugins(String journal, String snapshot, String query) {
    this(journal, snapshot, query, Integer.MAX_VALUE);
  }

  /** The same plugins with a size limit, in bytes. */
  public PersistencePlugins limitedTo(int bytesMax) {
    return new PersistencePlugins(journal, snapshot, query, bytesMax);
  }
}
