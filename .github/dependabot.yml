version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      minor-and-patch:
        update-types: [minor, patch]
    ignore:
      # Newer releases are still under the Business Source License: see NOTICE.
      - dependency-name: com.typesafe.akka:*
      - dependency-name: com.lightbend.akka:*
      # The last release under the Apache License; used by tests only.
      - dependency-name: org.elasticsearch.distribution.integ-test-zip:*
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
