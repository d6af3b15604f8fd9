name: ci
on: [push, pull_request]
permissions:
  contents: read
jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 180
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
      - run: SHIPPED_JAVA_HOME="$JAVA_HOME_25_X64" .ci/run all
