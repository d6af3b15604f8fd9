name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: '43 1 * * *' # the campaigns
permissions:
  contents: read
jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the rolling upgrade builds an earlier commit
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          # The last one is the default; the other is the version that the packages ship.
          java-version: |
            25
            17
          cache: maven
      - uses: mamba-org/setup-micromamba@v2
      # Packages and network namespaces require root.
      - run: sudo --preserve-env env PATH="$PATH" SHIPPED_JAVA_HOME="$JAVA_HOME_25_X64" .ci/run $STAGES
        env:
          STAGES: ${{ github.event_name == 'schedule' && 'campaigns' || '' }}
