package io.herald.config;

/** Masks passwords and keys so that settings can be printed and served over HTTP. */
public final class Secrets {
  static final String MASK = "********";

  private Secrets() {}

  /** Masks the password and the query string of an address. */
  public static String maskAddress(String address) {
    return address.replaceFirst("//[^/?]*@", "//...@").replaceFirst("\\?.*", "?...");
  }
}
