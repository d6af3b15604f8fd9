package io.herald.http.server;

import java.util.function.Supplier;

/**
 * A value that is created on first use and then cached. This shortens node startup, which does not
 * have to wait for objects that may never be used. Thread-safe.
 */
public final class Lazy<T> implements Supplier<T> {
  private final Supplier<T> maker;
  private volatile T made;

  /** Creates a lazy value. {@code maker} is called once, or again on the next use if it throws. */
  public Lazy(Supplier<T> maker) {
    this.maker = maker;
  }

  @Override
  public T get() {
    T known = made;
    return known == null ? make() : known;
  }

  private synchronized T make() {
    if (made == null) {
      made = maker.get();
    }
    return made;
  }
}
