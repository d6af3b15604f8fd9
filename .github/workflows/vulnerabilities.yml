# Scans the SBOM of the shipped libraries. It also runs weekly, because advisories appear without commits.
name: vulnerabilities
on:
  push:
  pull_request:
  schedule:
    - cron: '17 5 * * 1'
permissions:
  contents: read
jobs:
  scan:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: '17'
          cache: maven
      - run: ./mvnw --batch-mode --no-transfer-progress -Plaunch,release -pl apps -am -DskipTests package
      - uses: anchore/scan-action@v6
        with:
          sbom: apps/target/bom.json
          severity-cutoff: high
          fail-build: true
          output-format: table
