# The documentation as a site with search: make site
site_name: Herald
site_description: An NSQ-compatible message broker cluster
docs_dir: ../target/site-source
site_dir: ../target/site
use_directory_urls: false # pages can be read without a server; only the search needs one
theme:
  name: readthedocs
  highlightjs: false # would come from another server
  navigation_depth: 2
extra_css:
  - docs/site.css
nav:
  - Home: README.md
  - Concepts: docs/concepts.md
  - Guarantees: docs/guarantees.md
  - All guides: docs/guide/README.md
  - Get started:
      - docs/guide/installing.md
      - docs/guide/kubernetes.md
      - docs/guide/switching-from-nsqd.md
      - docs/guide/configuration.md
      - docs/guide/versions.md
  - Write applications:
      - docs/guide/go.md
      - docs/guide/jobs.md
      - docs/guide/python.md
      - docs/guide/node.md
      - docs/guide/java-client.md
      - docs/guide/spring.md
      - docs/guide/http.md
      - docs/guide/tools.md
      - docs/guide/topics.md
      - docs/guide/testing.md
      - docs/guide/idempotent-publishing.md
      - docs/guide/headers.md
      - docs/guide/youzan.md
      - docs/guide/cloudevents.md
  - Control delivery:
      - docs/guide/order.md
      - docs/guide/delay.md
      - docs/guide/schedules.md
      - docs/guide/dead-letters.md
      - docs/guide/replay.md
      - docs/guide/retention.md
      - docs/guide/publish-limits.md
      - docs/guide/tiered-storage.md
  - Run in production:
      - docs/guide/replication.md
      - docs/guide/scaling.md
      - docs/guide/capacity.md
      - docs/guide/clusters.md
      - docs/guide/security.md
      - docs/guide/backup.md
      - docs/guide/standby.md
      - docs/guide/log-storms.md
      - docs/guide/monitoring.md
      - docs/guide/console.md
  - Troubleshoot:
      - docs/guide/backlog.md
      - docs/guide/trace.md
      - docs/guide/verify.md
      - docs/guide/errors.md
  - Connect other systems:
      - docs/guide/moving-logs.md
      - docs/guide/pipe-inputs.md
      - docs/guide/pipe-outputs.md
      - docs/guide/between-sites.md
      - docs/guide/log-shippers.md
      - docs/guide/opentelemetry.md
      - docs/guide/spark.md
  - Reference:
      - docs/reference/settings.md
      - docs/reference/commands.md
      - docs/reference/http-api.md
      - docs/reference/metrics.md
      - docs/reference/alerts.md
      - docs/reference/protocol.md
      - docs/reference/json-paths.md
      - docs/reference/storage-format.md
      - docs/reference/access-control.md
      - docs/reference/limits.md
      - docs/reference/failure-detection.md
      - docs/reference/library-workarounds.md
      - docs/differences-from-nsqd.md
      - docs/performance.md
      - docs/reliability.md
      - CHANGELOG.md
      - SECURITY.md
  - Development:
      - ARCHITECTURE.md
      - CONTRIBUTING.md
      - docs/development/changes.md
      - docs/development/tests.md
  - Design:
      - docs/design/README.md
      - docs/design/threads.md
      - docs/design/storage.md
      - docs/design/retention.md
      - docs/design/publishing.md
      - docs/design/delivery.md
      - docs/design/topics.md
      - docs/design/fairness.md
      - docs/design/clustering.md
      - docs/design/replication.md
      - docs/design/backups.md
      - docs/design/security.md
      - docs/design/integrations.md
      - docs/design/testing.md
