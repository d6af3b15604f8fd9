# The part of ./herald that needs the sources: build, release, bench, and the build on first use.
# Packages do not include it. The script sources this file after it has set $home, $jar and $java.

log=$home/apps/target/herald-build.log

BUILT='herald: built'

# Copies Maven's output to file descriptor 3, and prints one line for each module that it starts.
# Fails unless the output ends with $BUILT, because a pipeline hides Maven's exit code.
show_progress() {
  downloads=no last=
  while IFS= read -r line; do
    printf '%s\n' "$line" >&3
    last=$line
    case $line in
      '[INFO] Building '*'['[0-9]*/[0-9]*']')
        name=${line#*Building } && name=${name%% [0-9]*}
        echo "  [${line##*\[} $name" >&2
        ;;
      '[INFO] Downloading from '*)
        [ $downloads = yes ] || echo "  Downloading dependencies…" >&2
        downloads=yes
        ;;
    esac
  done
  case $last in *"$BUILT") ;; *) false ;; esac
}

# Builds a module and its dependencies, with additional Maven options. The output goes to a log file,
# and its end to the terminal if the build fails.
maven() {
  # Maven prefers JAVA_HOME. The path of $java does not reveal it, because that may be a version
  # manager's shim or the launcher of macOS.
  maven_jdk=$(drop_agents && "$java" -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java\.home = //p')
  [ -x "$maven_jdk/bin/javac" ] ||
    fail "building requires a JDK $JAVA_NEEDED or newer, but ${maven_jdk:-$java} has no javac"
  if command -v mvn >/dev/null 2>&1; then maven=mvn; else maven=./mvnw; fi
  mkdir -p "$home/apps/target"
  module=$1
  shift
  if ! {
    (cd "$home" && drop_agents && JAVA_HOME=$maven_jdk "$maven" -B -Dstyle.color=never -pl "$module" -am \
      -P launch -Dmaven.test.skip=true "$@" package) 2>&1 </dev/null && echo "$BUILT"
  } | show_progress 3>"$log"; then
    tail -n 30 "$log" >&2
    fail "the build failed; the complete output is in $log"
  fi
}

# Takes the build lock, which is held until this shell exits for any reason. macOS has perl but no
# flock; if neither works, the build runs without a lock.
lock_checkout() {
  exec 9<"$script"
  flock 9 2>/dev/null || perl -e 'flock STDIN, 2' <&9 2>/dev/null || true
}

build() {
  rm -rf "$home/apps/target/herald" "$home/benchmarks/target/herald"
  maven apps
}

# Help must not wait for a build. Once built, the program prints its own help; this covers the other
# cases.
case " $* " in
  "  " | " help "* | *" --help "* | *" -help "* | *" -h "*)
    topic=${1:-}
    [ "$topic" != help ] || topic=${2:-}
    case $topic in
      bench) text=benchmarks/src/main/resources/io/herald/benchmarks/help.txt ;;
      release) text=apps/src/release/release.sh ;;
      build) text=herald ;;
      *) if [ -f "$jar" ]; then text=; else text=herald; fi ;;
    esac
    if [ -n "$text" ]; then
      sed -n '/^#!/d; /^set -eu/q; s/^# \{0,1\}//; p' "$home/$text"
      [ -f "$jar" ] || echo "
Once Herald is built, herald COMMAND --help explains each command. ./herald build takes a minute or two."
      exit 0
    fi
    ;;
esac

case ${1:-} in
  build)
    echo "Building Herald…" >&2
    lock_checkout
    build
    exit 0
    ;;
  release)
    shift
    . "$home/apps/src/release/release.sh"
    release "$@"
    exit 0
    ;;
  bench)
    shift
    bench=$home/benchmarks/target/herald/lib # a build of Herald deletes it
    if [ ! -f "$bench/herald-benchmarks.jar" ]; then
      echo "Building the load generator (first use only)…" >&2
      maven benchmarks -P all
    fi
    # shellcheck disable=SC2086 # HERALD_JAVA_OPTS may hold several options
    exec "$java" -Xmx"${HERALD_HEAP:-1g}" ${HERALD_JAVA_OPTS:-} -cp "$bench/*" io.herald.benchmarks.Bench "$@"
    ;;
esac

if [ ! -f "$jar" ]; then
  echo "Building Herald (first use only; takes a minute or two)…" >&2
  (
    lock_checkout
    [ -f "$jar" ] || build
  )
fi
if [ "${1:-}" = cassandra ] && [ ! -d "$home/apps/cassandra-server/target/lib" ]; then
  echo "Downloading Cassandra (first use only)…" >&2
  maven apps/cassandra-server -P all
fi
