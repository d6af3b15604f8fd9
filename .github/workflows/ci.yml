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
    strategy:
      fail-fast: false
      matrix:
        stages: ${{ fromJSON(github.event_name == 'schedule' && '["campaigns"]' || '["lint simulation short long", "integrations"]') }}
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
          STAGES: ${{ matrix.stages }}
  # The two commands of the README, on the other platforms.
  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: '17'
          cache: maven
      - name: ./herald start
        run: |
          ./herald start > node.log 2>&1 &
          until grep -q '^READY' node.log; do kill -0 $! || { cat node.log; exit 1; }; sleep 1; done
          curl -fd hello 'http://127.0.0.1:4151/pub?topic=greetings'
          test "$(./herald tail greetings -n 1)" = hello
          kill $! && wait $!
      - run: ./mvnw --batch-mode --no-transfer-progress verify
