package io.herald.broker.tls;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.tls.CertificateExpiry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reloads all certificate files of a process, and logs a daily warning before a certificate
 * expires. Peers reject an expired certificate, and without this warning the log would not show
 * why.
 */
public final class CertificateWatch {
  public static final Duration INTERVAL = Duration.ofSeconds(10);

  private static final Logger LOG = LoggerFactory.getLogger(CertificateWatch.class);

  private final List<CertificateFiles<?>> all = new CopyOnWriteArrayList<>();
  private final CertificateExpiry.Reminders reminders = new CertificateExpiry.Reminders();

  /** Watches these files, and returns their newest value. Call it before {@link #start}. */
  public <T> Supplier<T> add(CertificateFiles<T> files) {
    all.add(files);
    return files::newest;
  }

  /** Checks the files now, and then periodically until the actor system terminates. */
  public void start(ActorSystem<?> system, Duration interval) {
    if (!all.isEmpty()) {
      var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
      system.scheduler().scheduleWithFixedDelay(Duration.ZERO, interval, this::check, blocking);
    }
  }

  synchronized void check() {
    all.forEach(CertificateFiles::check);
    for (String warning :
        reminders.due(expiries(), NodeClock.instant(), NodeClock.monotonicNanos())) {
      LOG.warn("{}; no restart is needed", warning);
    }
  }

  /** Why changed files cannot be loaded, so that their previous content is still in use. */
  public List<String> failures() {
    return all.stream().flatMap(files -> files.failure().stream()).distinct().toList();
  }

  /** One entry for each file, as it was last loaded successfully. */
  public List<CertificateExpiry> expiries() {
    return CertificateExpiry.byFile(all.stream().flatMap(files -> files.expiries().stream()));
  }
}
