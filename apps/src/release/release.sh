# Builds all release packages in apps/target/release. Sourced by ./herald release.
#
#   ./herald release                  build the version in pom.xml
#   ./herald release --version 1.0.1  build another version
#   ./herald release --test           also install and test them in a clean Debian system (as root)
#
# All files get the timestamp of the last commit, or SOURCE_DATE_EPOCH. The same commit, version and
# JDKs then produce identical bytes, except for the startup caches, which are not reproducible. Requires
# git, GNU tar, dpkg-deb, and JDK 25 or newer in JAVA_HOME or /usr/lib/jvm, whose runtime is bundled in
# the packages. The Eclipse Temurin runtime works on any Linux with glibc 2.17 or newer.
set -eu

sources=$home/apps/src/release
work=$home/apps/target/release-work
packages=$home/apps/target/release

# From this version on, a startup cache can be moved to another directory.
JAVA_INCLUDED=25

# jdeps -recursive reports the java.* modules, httpserver and unsupported. Without the others,
# /debug/pprof has no profiles and the node cannot determine the available memory.
MODULES=java.base,java.logging,java.management,java.naming,java.net.http,java.security.jgss
MODULES=$MODULES,java.security.sasl,java.sql,java.xml,jdk.httpserver,jdk.jfr,jdk.management,jdk.net,jdk.unsupported
# For monitoring agents, JMX and debuggers.
MODULES=$MODULES,java.instrument,jdk.management.agent,jdk.jdwp.agent

release() {
  number=
  test=no
  level=3 # xz level: higher gives smaller packages and takes longer
  while [ $# -gt 0 ]; do
    case $1 in
      --version=?*) number=${1#*=} ;;
      --version) number=${2:?"--version needs a number, such as 1.0.1"} && shift ;;
      --test) test=yes ;;
      *) fail "unknown option '$1': herald release takes --version X.Y.Z and --test" ;;
    esac
    shift
  done
  find_jdk
  find_architecture
  epoch=${SOURCE_DATE_EPOCH:-$(git -C "$home" log -1 --format=%ct)}
  export SOURCE_DATE_EPOCH="$epoch" # for dpkg-deb
  mkdir -p "$home/apps/target"
  (cd "$home/apps/target" && rm -rf herald release release-work)
  maven apps -P release ${number:+-Drevision="$number"}
  number=$(echo "$lib"/herald-protocol-*.jar) # the version that was built
  number=${number##*/herald-protocol-}
  number=${number%.jar}
  mkdir -p "$packages"
  mv "$home/apps/target/bom.json" "$packages/herald-$number.cdx.json"

  echo "Packing…" >&2
  plain=$work/small/herald-$number
  gather "$plain"
  cp -R "$lib" "$plain"
  pack "$plain" "$packages/herald-$number.tar.gz" gzip -n
  complete=$work/complete/herald-$number
  gather "$complete"
  "$java" -cp "$home/apps/target/jar-tools/*" "$sources/SlimJars.java" "$lib" "$complete/lib" "$processor"
  "$jdk/bin/jlink" --add-modules "$MODULES" --strip-debug --no-header-files --no-man-pages \
    --output "$complete/java"
  make_class_archive "$complete"
  pack "$complete" "$packages/herald-$number-$platform.tar.xz" xz -T2 -$level
  make_debian_package "$complete"

  (cd "$packages" && sha256sum herald* >SHA256SUMS)
  if [ $test = yes ]; then
    . "$sources/test.sh"
    test_release
  fi
  (cd "$home/apps/target" && rm -rf release-work)
  ls -lh "$packages" >&2
  echo "$packages"
}

# Sets $jdk to the newest installed JDK.
find_jdk() {
  jdk=
  newest=$((JAVA_INCLUDED - 1))
  for candidate in ${JAVA_HOME:+"$JAVA_HOME"} /usr/lib/jvm/*; do
    [ -x "$candidate/bin/jlink" ] || continue
    find_feature "$candidate/bin/java"
    if [ "$feature" -gt $newest ]; then
      jdk=$candidate
      newest=$feature
    fi
  done
  [ -n "$jdk" ] || fail "a release needs JDK $JAVA_INCLUDED or newer in JAVA_HOME or /usr/lib/jvm"
}

# Names the processor of the JDK, whose runtime the packages bundle: $processor as native libraries do,
# $platform as archives do, and $architecture as Debian does.
find_architecture() {
  case $("$jdk/bin/java" -XshowSettings:properties -version 2>&1 | sed -nE 's/^ *os\.(arch|name) = //p' | xargs) in
    'amd64 Linux') processor='amd64|x86_64' platform=linux-x64 architecture=amd64 ;;
    'aarch64 Linux') processor='aarch_?64' platform=linux-arm64 architecture=arm64 ;;
    *) fail "a release must be built on Linux, on x86-64 or ARM64" ;;
  esac
}

# The files common to all packages.
gather() {
  mkdir -p "$1"
  cp -RL "$home/herald" "$home/README.md" "$home/SECURITY.md" "$home/CONTRIBUTING.md" "$home/ARCHITECTURE.md" \
    "$home/LICENSE" "$home/NOTICE" "$home/docs" "$home"/apps/src/package/* "$1"
  sed "s/^## \[Unreleased\]/## [$number] - $(date -ud "@$epoch" +%F)/" \
    "$home/CHANGELOG.md" >"$1/CHANGELOG.md"
  sed -i -E "/^#/d; s/^(version|appVersion): .*/\1: \"$number\"/" "$1/chart/Chart.yaml"
  for tool in $TOOLS; do
    ln -s herald "$1/$tool"
  done
}

TOOLS="nsqd nsqlookupd nsqadmin nsq_tail nsq_stat nsq_pubsub nsq_to_file nsq_to_http nsq_to_nsq to_nsq"

# Its startup caches are created after installation.
make_debian_package() {
  root=$work/debian
  share=$root/usr/share
  mkdir -p "$root/DEBIAN" "$root/usr/lib/systemd/system" "$root/usr/bin" "$root/etc/herald" \
    "$root/etc/default" "$share/man/man1" "$share/bash-completion/completions" \
    "$share/fish/vendor_completions.d" "$share/doc"
  "$1/herald" completion bash >"$share/bash-completion/completions/herald"
  "$1/herald" completion fish >"$share/fish/vendor_completions.d/herald.fish"
  manual "$1/herald" | gzip -n9 >"$share/man/man1/herald.1.gz"
  mkdir "$root/usr/lib/herald" "$share/doc/herald"
  cp -R "$1/herald" "$1/java" "$1/jvm" "$1/lib" "$root/usr/lib/herald"
  for name in herald $TOOLS; do
    ln -s ../lib/herald/herald "$root/usr/bin/$name"
  done
  cp -R "$1"/*.md "$1/docs" "$share/doc/herald"
  cat "$1/LICENSE" "$1/NOTICE" >"$share/doc/herald/copyright"
  cp "$1/herald.conf" "$root/etc/herald"
  cp "$sources/debian/default" "$root/etc/default/herald"
  # Without the comment on how to install it.
  sed "1,/^# To customize/d; s|/opt/herald/herald|/usr/bin/herald|" "$1/herald.service" \
    >"$root/usr/lib/systemd/system/herald.service"
  for unit in herald-backup.service herald-standby.service; do # only examples
    sed "s|/opt/herald/herald |/usr/bin/herald |; s|/opt/herald/|/usr/share/doc/herald/|" "$1/$unit" \
      >"$share/doc/herald/$unit"
  done
  cp "$sources"/debian/conffiles "$sources"/debian/p* "$root/DEBIAN"
  size=$(du -sk --exclude=DEBIAN "$root" | cut -f 1)
  sed "s/VERSION/$number/; s/SIZE/$size/; s/ARCHITECTURE/$architecture/" "$sources/debian/control" >"$root/DEBIAN/control"
  chmod -R u+w,go+r-w,a+X "$root"
  chmod 640 "$root/etc/herald/herald.conf" "$root/etc/default/herald"
  find "$root" -exec touch -h -d "@$epoch" {} +
  dpkg-deb --root-owner-group -Zxz -z"$level" --build "$root" "$packages/herald_${number}_$architecture.deb" >&2
}

# The manual page: the program's help with a short header and footer.
manual() {
  cat <<END
.TH HERALD 1 "" "Herald $number"
.SH NAME
herald \\- NSQ-compatible message broker
.SH DESCRIPTION
.nf
$("$1" --help | sed 's/\\/\\\\/g; s/-/\\-/g; s/^\([.'"'"']\)/\\\&\1/')
.fi
.SH FILES
.TP
/etc/herald/herald.conf
settings of the service
.TP
/etc/default/herald
heap size and JVM options of the service
.TP
/var/lib/herald
messages
.SH SEE ALSO
/usr/share/doc/herald/docs/guide
END
}

# Creates the JVM's own class archive and the startup caches, which record the timestamps of the jars.
make_class_archive() {
  find "$1" -exec touch -h -d "@$epoch" {} +
  "$1/java/bin/java" -Xshare:dump >"$log" 2>&1 || fail "java -Xshare:dump failed; see $log"
  "$1/herald" version >"$log" 2>&1 || fail "herald version failed; see $log"
  for cache in "$1"/classes-*.jsa; do
    [ ! -s "$cache" ] || continue
    cat "$1"/classes-*.log >>"$log" 2>&1 || true
    fail "a startup cache (class archive) was not created; see $log"
  done
}

# Arguments: a directory, an archive, and the command that compresses it.
pack() {
  directory=$1
  file=$2
  shift 2
  find "$directory" ! -name '*.jsa' -exec touch -h -d "@$epoch" {} +
  find "$directory" -name '*.jsa' -exec touch -d "@$((epoch + 1))" {} + # newer than the jars
  tar --sort=name --format=gnu --owner=0 --group=0 --numeric-owner --mode=u+w,go+r-w \
    -C "$(dirname "$directory")" -c "$(basename "$directory")" | "$@" >"$file"
}
