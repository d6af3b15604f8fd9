package io.herald.persistence;

/**
 * Configuration paths of the store's plugins, such as {@code herald.journal}. An empty path means
 * the default Akka Persistence plugin.
 *
 * @param journal the plugin that writes events
 * @param snapshot the plugin that writes snapshots
 * @param query the plugin that reads events outside the persistent actor
 * @param eventBytesMax the largest write that the journal accepts, in bytes
 */
public record PersistencePlugins(String journal, String snapshot, String query, int eventBytesMax) {
  /** The default plugins configured in {@code akka.persistence}. */
  public static final PersistencePlugins DEFAULTS = new PersistencePlugins("", "", "");

  /** Plugins without a known size limit. */
  public PersistencePlugins(String journal, String snapshot, String query) {
    this(journal, snapshot, query, Integer.MAX_VALUE);
  }

  public PersistencePlugins limitedTo(int bytesMax) {
    return new PersistencePlugins(journal, snapshot, query, bytesMax);
  }
}
