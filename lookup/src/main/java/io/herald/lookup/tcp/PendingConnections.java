package io.herald.lookup.tcp;

import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The connections to a port that have not sent a command yet. When the port is full, they are
 * closed to make room for new ones, oldest first. Thread-safe.
 */
public final class PendingConnections {
  /** One close action per connection. */
  private final Set<Runnable> closers = new LinkedHashSet<>();

  public synchronized void add(Runnable closer) {
    closers.add(closer);
  }

  public synchronized void remove(Runnable closer) {
    closers.remove(closer);
  }

  /** Closes the oldest connection. Returns false if there is none. */
  public boolean closeOldest() {
    Runnable oldest;
    synchronized (this) {
      Iterator<Runnable> inOrder = closers.iterator();
      if (!inOrder.hasNext()) {
        return false;
      }
      oldest = inOrder.next();
      inOrder.remove();
    }
    oldest.run();
    return true;
  }
}
