# Sourced by ./herald release --test: installs and tests the packages in a minimal Debian system.
# Requires root, debootstrap, iproute2, curl and, on the first run, a Debian mirror.

test_release() {
  [ "$(id -u)" = 0 ] || fail "--test needs root, because it creates a chroot"
  command -v debootstrap >/dev/null || fail "--test needs debootstrap: apt-get install debootstrap"
  debian=$home/apps/target/debian
  if [ ! -e "$debian/usr/sbin/tc" ]; then
    rm -rf "$debian" "$debian.new"
    debootstrap --variant=minbase --include=systemd-sysv,iproute2 bookworm "$debian.new" >"$log" 2>&1 ||
      fail "debootstrap failed; see $log"
    rm -f "$debian.new"/var/cache/apt/archives/*.deb
    mv "$debian.new" "$debian"
  fi
  root=$work/root
  mkdir -p "$work"
  cp -a "$debian" "$root"
  tar -xf "$packages/herald-$number-$platform.tar.xz" -C "$root/opt"
  cp "$sources/use.sh" "$sources/service.sh" "$root"
  # Use a private network, so that no other node holds the ports.
  unshare --mount --net --pid --fork --kill-child sh -eu -c '
    ip link set lo up
    mount -t proc proc "$1/proc"
    exec chroot "$1" sh -eu /use.sh "$2"' sh "$root" "$number" >&2 || fail "the archive does not work"
  test_service
  test_image
  sh "$sources/memory.sh" "$work/complete/herald-$number/herald" || fail "a node needs too much memory"
}

# Installs the Debian package where systemd runs: in the same Debian, booted as a container.
test_service() {
  deb=$packages/herald_${number}_$architecture.deb
  cp "$deb" "$root/new.deb"
  dpkg-deb -R "$deb" "$work/old"
  sed -i 's/^Version: .*/Version: 0.0.1/' "$work/old/DEBIAN/control"
  echo '# An old comment' >>"$work/old/etc/herald/herald.conf"
  dpkg-deb -Znone --root-owner-group --build "$work/old" "$root/old.deb" >"$log"
  systemd-analyze security --offline=true --threshold=20 "$work/old/usr/lib/systemd/system/herald.service" \
    >"$log" || fail "the unit is too open; see $log"
  cat >"$root/etc/systemd/system/test.service" <<END
[Unit]
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
ExecStart=/bin/bash -eu /service.sh $number
StandardOutput=tty
END
  alone=
  [ -d /run/systemd/system ] || alone="--register=no --keep-unit" # nspawn also works without systemd
  # shellcheck disable=SC2086
  if SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 systemd-nspawn --quiet --directory="$root" --private-network $alone \
    --console=read-only --boot systemd.unit=test.service systemd.show_status=no >&2; then
    echo "All packages work." >&2
  elif [ -e "$root/booted" ]; then
    fail "the Debian package does not work"
  else
    echo "SKIPPED: systemd-nspawn (from systemd-container) cannot boot a system here; the Debian package is untested" >&2
  fi
}

# Builds the container image from the archive, on the same Debian, and replaces a container.
test_image() {
  if ! command -v podman >/dev/null; then
    echo "SKIPPED: no podman; the container image is untested" >&2
    return
  fi
  image=localhost/herald-test:$number
  files=$(ulimit -Hn)
  # Without CAP_SYS_RESOURCE, the limits cannot be raised.
  limits="--ulimit=nofile=$files:$files --ulimit=nproc=1000:1000"
  tar -C "$debian" -c . | podman import - "$image-base" >"$log" 2>&1 || fail "podman import failed; see $log"
  # shellcheck disable=SC2086
  podman build --format=docker --isolation=chroot $limits --from="$image-base" --tag="$image" \
    "$work/complete/herald-$number" >"$log" 2>&1 || fail "podman build failed; see $log"
  echo "The image: start, publish" >&2
  run_image
  podman exec herald-test herald topic create orders
  podman exec herald-test herald channel create orders billing
  podman exec herald-test herald publish orders 'order 1' >/dev/null
  podman stop --time=60 herald-test >/dev/null
  [ "$(podman inspect --format='{{.State.ExitCode}}' herald-test)" = 0 ] || fail "the container does not stop"
  podman rm herald-test >/dev/null
  echo "Another container with the same volume" >&2
  run_image
  [ "$(podman exec herald-test herald tail orders --channel=billing -n 1 2>/dev/null)" = 'order 1' ] ||
    fail "the message is gone"
  podman rm --force --time=60 herald-test >/dev/null
  podman volume rm herald-test >/dev/null
  podman rmi "$image" "$image-base" >/dev/null
}

run_image() {
  # shellcheck disable=SC2086
  podman run --detach --name=herald-test --volume=herald-test:/data --memory=512m --network=none $limits "$image" \
    >"$log" 2>&1 || fail "podman run failed; see $log"
  until podman healthcheck run herald-test >/dev/null 2>&1; do
    [ "$(podman inspect --format='{{.State.Running}}' herald-test)" = true ] ||
      fail "the container exited: $(podman logs herald-test 2>&1)"
    sleep 0.5
  done
}
