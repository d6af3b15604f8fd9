package io.herald.broker.stats;

/**
 * A client's identity, as reported by an auth server.
 *
 * @param authed whether AUTH granted the client any authorization
 * @param identity a human-readable name for the client; may be empty
 * @param identityUrl a page about the client; may be empty
 */
public record ClientAuth(boolean authed, String identity, String identityUrl) {
  /** A client that has not sent AUTH. */
  public static final ClientAuth NONE = new ClientAuth(false, "", "");
}
