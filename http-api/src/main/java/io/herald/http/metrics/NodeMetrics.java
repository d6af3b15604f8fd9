package io.herald.http.metrics;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.herald.broker.Broker;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.MessageTimes;
import io.herald.broker.stats.MessageTimes.DurationBuckets;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.lease.LeaseMetrics;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.tls.CertificateExpiry;
import io.herald.config.HeraldVersion;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.http.server.Lazy;
import io.prometheus.metrics.expositionformats.ExpositionFormatWriter;
import io.prometheus.metrics.instrumentation.jvm.JvmMetrics;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.InfoSnapshot;
import io.prometheus.metrics.model.snapshots.InfoSnapshot.InfoDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/** The metrics of the node itself, its cluster and its JVM. */
public final class NodeMetrics {
  private final BrokerStats stats;
  private final Broker broker;
  private final Supplier<ClusterResponse> cluster;
  private final Lazy<PrometheusRegistry> jvm = new Lazy<>(NodeMetrics::jvmRegistry);

  public NodeMetrics(Broker broker, Supplier<ClusterResponse> cluster) {
    this.stats = broker.stats();
    this.broker = broker;
    this.cluster = cluster;
  }

  /**
   * Writes all metrics, followed by the format's terminator.
   *
   * @param isWanted false to write only {@code others} and the terminator
   */
  byte[] write(ExpositionFormatWriter format, boolean isWanted, List<MetricSnapshot> others) {
    ByteArrayOutputStream out = new ByteArrayOutputStream(1 << 14);
    try {
      format.write(out, isWanted ? read(others) : new MetricSnapshots(others));
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return out.toByteArray();
  }

  private MetricSnapshots read(List<MetricSnapshot> others) {
    OfNode scrape = new OfNode();
    others.forEach(scrape::add);
    scrape.addNode();
    scrape.addDisk(stats.disk());
    scrape.addArchive(stats.archive());
    if (!stats.certificates().isEmpty()) {
      scrape.addExpiries(stats.certificates());
    }
    scrape.addReloads(stats.reloads());
    stats.leases().ifPresent(scrape::addLeases);
    ClusterResponse view = cluster.get();
    scrape.addMembers(view);
    view.site().ifPresent(scrape::addSite);
    view.lastBackup().ifPresent(scrape::addBackup);
    RaftMetrics.addTo(scrape, view);
    RiskMetrics.addTo(scrape, stats);
    BusyMetrics.addTo(scrape, stats.busyTimes());
    scrape.addTimes(stats.times());
    jvm.get().scrape().forEach(scrape::add);
    return new MetricSnapshots(scrape.snapshots());
  }

  private static PrometheusRegistry jvmRegistry() {
    PrometheusRegistry registry = new PrometheusRegistry();
    JvmMetrics.builder().register(registry);
    return registry;
  }

  private final class OfNode extends Scrape {

    private MetricSnapshot version() {
      return InfoSnapshot.builder()
          .name("herald_build")
          .help("The version of Herald.")
          .dataPoint(
              InfoDataPointSnapshot.builder()
                  .labels(Labels.of("version", HeraldVersion.HERALD_VERSION))
                  .build())
          .build();
    }

    void addNode() {
      add(version());
      gauge(
          "herald_healthy",
          "1 unless the store has a problem, such as a failed write or a stalled disk.",
          broker.unhealthyReason().isEmpty() ? 1 : 0);
      counter(
          "herald_store_errors",
          "Failed store reads and writes, including retries.",
          StoreErrorLog.count());
      gauge(
          "herald_clock_seconds",
          "The time on the node's clock, since 1970.",
          NodeClock.millis() / 1000.0);
      gauge("herald_topics", "Topics on this node.", stats.topics().size());
      gauge(
          "herald_topics_loading",
          "1 while stored topics are missing from the metrics after a start or an election.",
          stats.isLoading() ? 1 : 0);
      gauge(
          "herald_topics_incomplete",
          "1 while topics may be missing from the metrics of all nodes, such as without a quorum.",
          broker.incompleteReason(Optional.empty()).isPresent() ? 1 : 0);
      gauge(
          "herald_idle_topics",
          "Topics on this node that are passivated because they have no clients and no due work.",
          stats.topics().values().stream().filter(TopicStats::isIdle).count());
      counter(
          "herald_passivations",
          "Times that an idle partition was passivated.",
          stats.passivations());
      gauge(
          "herald_connections",
          "Open connections to all ports.",
          stats.connectionCounters().open());
      gauge("herald_clients", "NSQ client connections over TCP.", stats.connections().size());
      budgets();
    }

    void addExpiries(List<CertificateExpiry> files) {
      Family expiry =
          gauges(
              "herald_certificate_expiry_timestamp_seconds",
              "When the first certificate in each loaded certificate or CA file expires, since 1970.");
      files.forEach(it -> expiry.add(it.at().getEpochSecond(), "file", it.file().toString()));
    }

    void addSite(ClusterResponse.Site site) {
      gauge(
          "herald_site_frozen",
          "1 from the start of a freeze until an unfreeze. Absent with Cassandra.",
          site.frozen() ? 1 : 0);
      gauge(
          "herald_site_superseded",
          "1 while the site is frozen because a standby has been promoted.",
          site.superseded() ? 1 : 0);
    }

    void addBackup(ClusterResponse.Backup backup) {
      gauge(
          "herald_backup_last_point_timestamp_seconds",
          "When the newest stored backup began, since 1970. Absent until backups are in use.",
          backup.beganMs() / 1000.0);
      if (backup.intervalMs() > 0) {
        gauge(
            "herald_backup_interval_seconds",
            "How often the continuous backup stores a point. Absent if there is none.",
            backup.intervalMs() / 1000.0);
      }
    }

    void addReloads(BrokerStats.Reloads reloads) {
      gauge(
          "herald_callers_reload_failed",
          "1 while --auth-file is invalid or unreadable, so that revoked tokens may still work.",
          reloads.callersFailed() ? 1 : 0);
      gauge(
          "herald_callers_differ",
          "1 while the reachable nodes differ in --auth or in the callers that they have loaded.",
          reloads.callersDiffer() ? 1 : 0);
      gauge(
          "herald_certificate_reload_failed",
          "1 while a changed certificate, key or CA file is invalid, so that the previous one is in use.",
          reloads.certificateFailures().isEmpty() ? 0 : 1);
    }

    private void budgets() {
      byBudget("herald_memory_budget_bytes", "Heap in use, by budget.", HeapBudget::bytes);
      byBudget(
          "herald_memory_budget_max_bytes",
          "Limit of each budget. Near the limit, the node applies backpressure,"
              + " rejects requests or evicts data.",
          HeapBudget::limitBytes);
    }

    private void byBudget(String name, String help, ToLongFunction<HeapBudget> value) {
      Family gauge = gauges(name, help);
      HeapBudget.all().forEach(it -> gauge.add(value.applyAsLong(it), "budget", it.name()));
    }

    /** Adds the disk metrics, if the node stores its messages on a local disk. */
    void addDisk(DiskStats disk) {
      if (disk.minFreeBytes() > 0) {
        gauge(
            "herald_disk_free_bytes",
            "Free space on the disk of the data directory.",
            disk.freeBytes());
        gauge(
            "herald_disk_min_free_bytes",
            "Free space below which finished messages are deleted early (--min-free-space).",
            disk.minFreeBytes());
        counter(
            "herald_disk_early_deleted_bytes",
            "Uncompressed size of finished messages deleted early because the disk was nearly full.",
            disk.earlyDeletedBytes());
        addCompression(disk);
      }
      String help =
          "1 while the node hands off its topics to other nodes because its disk is slow, stalled or failing.";
      disk.isSlow().ifPresent(isSlow -> gauge("herald_disk_slow", help, isSlow ? 1 : 0));
    }

    void addArchive(ArchiveStats archive) {
      byOperation(
          "herald_archive_operations",
          "Objects that the node has uploaded to, read from or deleted from the archive.",
          archive::successes);
      byOperation(
          "herald_archive_failures",
          "Failed operations on the archive, including retries.",
          archive::failures);
      counter(
          "herald_archive_uploaded_bytes",
          "Compressed size of the segments that the node has uploaded.",
          archive.uploadedBytes());
      gauge(
          "herald_archive_pending_bytes",
          "Uncompressed size of the sealed segments that the node has yet to upload.",
          archive.pendingBytes());
    }

    private void byOperation(
        String name, String help, ToLongFunction<ArchiveStats.Operation> value) {
      Family counter = counters(name, help);
      for (ArchiveStats.Operation operation : ArchiveStats.Operation.values()) {
        counter.add(value.applyAsLong(operation), "operation", operation.label());
      }
    }

    private void addCompression(DiskStats disk) {
      var counters = disk.compression();
      counter(
          "herald_compression_input_bytes",
          "Size of the segment files that were compressed, before compression.",
          counters.originalBytes());
      counter(
          "herald_compression_output_bytes",
          "Size of the same files after compression.",
          counters.compressedBytes());
      gauge(
          "herald_compression_pending_bytes",
          "Size of the sealed segments that are waiting to be compressed.",
          counters.pendingBytes());
      counter(
          "herald_compression_skipped_files",
          "Segment files that were left as they are because they do not compress.",
          counters.incompressibleFiles());
      counter(
          "herald_compression_failures",
          "Failed attempts to compress a segment, or to read the manifest that lists it.",
          counters.failures());
    }

    /** Adds the lease metrics, which only the Cassandra store has. */
    void addLeases(LeaseMetrics leases) {
      gauge("herald_leases", "Shards that the node leads.", leases.held());
      counter(
          "herald_lease_renewal_failures",
          "Lease renewals to which Cassandra did not respond.",
          leases.failedRenewals());
      counter(
          "herald_leases_lost",
          "Shards that the node lost because its lease was not renewed in time.",
          leases.lost());
      gauge(
          "herald_lease_remaining_seconds",
          "Time until the node's lease expires unless it is renewed; 0 if nothing can be stored.",
          leases.secondsLeft());
    }

    void addMembers(ClusterResponse view) {
      Family byStatus = gauges("herald_cluster_members", "Cluster members, as seen by this node.");
      view.members().stream()
          .collect(groupingBy(MemberResponse::status, TreeMap::new, counting()))
          .forEach((status, count) -> byStatus.add(count, "status", status));
      gauge(
          "herald_cluster_unreachable_members",
          "Cluster members that are not responding. They count until they return or are removed.",
          view.members().stream().filter(member -> !member.reachable()).count());
      view.inSyncReplicas()
          .ifPresent(
              copies ->
                  gauge(
                      "herald_in_sync_replicas",
                      "Minimum number of in-sync replicas of any message on reachable nodes."
                          + " Below 3, another failure would make some unavailable.",
                      copies));
    }

    void addTimes(MessageTimes times) {
      histogram(
          "herald_publish_duration_seconds",
          "Time from the arrival of a publish until its OK, counted per message.",
          times.stored());
      histogram(
          "herald_delivery_delay_seconds",
          "Time from publishing a message until its first delivery to a channel's consumer.",
          times.delivered());
      histogram(
          "herald_finish_delay_seconds",
          "Time from publishing a message until a consumer has finished it.",
          times.finished());
    }

    private void histogram(String name, String help, DurationBuckets durations) {
      DurationBuckets.Counted counted = durations.read();
      add(
          HistogramSnapshot.builder()
              .name(name)
              .help(help)
              .dataPoint(
                  HistogramDataPointSnapshot.builder()
                      .classicHistogramBuckets(
                          ClassicHistogramBuckets.of(counted.bounds(), counted.counts()))
                      .sum(counted.sumSeconds())
                      .build())
              .build());
    }
  }
}
