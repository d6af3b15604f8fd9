# Checks that nodes run in little memory: standalone in 256 MiB, replicated in 384 MiB, and both in 512
# MiB and 1 GiB, under load and while copying a 300 MB store. test.sh runs it against the archive; after
# ./herald build, you can also run it directly as root:
#
#   sh apps/src/release/memory.sh ./herald
#
# It needs curl, iproute2 and 3 GB of disk space. A node is named after its memory in MiB.
set -eu
herald=$1
if [ $# = 1 ]; then # Use a private network, and leave no processes behind.
  exec unshare --mount --net --pid --fork --kill-child --mount-proc sh "$0" "$herald" inside
fi
ip link set lo up
unset HERALD_HEAP HERALD_GC HERALD_JAVA_OPTS
ALONE='256 512 1024' COPIES='384 512 1024'
work=$(mktemp -d)
if [ -d /sys/fs/cgroup/memory ]; then
  shown=/sys/fs/cgroup/memory limit=memory.limit_in_bytes
  groups=$shown$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)/herald-${work##*.}
else
  shown=/sys/fs/cgroup limit=memory.max
  groups=$shown/herald-${work##*.}
fi

clients=
clear_up() {
  kill -9 $clients $(cat "$work"/*.pid 2>/dev/null) 2>/dev/null || true
  wait
  rmdir "$groups"-* || true
  rm -rf "$work"
}
trap clear_up EXIT
trap 'exit 1' INT TERM

fail() {
  echo "FAILED: $*" >&2
  tail -n 20 "$work"/*.log >&2
  kill $$ # a client may have noticed it
  exit 1
}

host() {
  echo "127.0.0.$(($1 / 256 + 1))"
}

# Starts a node with additional flags. As in a container, the script and Java see no cgroup but the node's.
start() {
  name=$1 at=$(host "$1")
  shift
  program=$herald
  if [ "$name" -lt 512 ]; then # it has to read its files itself
    program=$work/own/herald
    sync
    find "$work/own" -type f -exec dd if={} iflag=nocache count=0 status=none \;
  fi
  : >"$work/$name.log"
  unshare --mount sh -euc 'echo $$ >"$1/cgroup.procs"
    mount --bind "$1" "$0"; umount --lazy "$2"; mount --move "$0" "$2"; shift 2; exec "$@"' \
    "$work/cgroup" "$groups-$name" $shown "$program" start --data-path="$work/$name" --node-name="node$name" \
    --tcp-address="$at:4150" --http-address="$at:4151" --lookup-tcp-address="$at:4160" \
    --lookup-http-address="$at:4161" --console-address="$at:4171" --broadcast-address="$at" \
    "$@" >>"$work/$name.log" 2>&1 &
  echo $! >"$work/$name.pid"
}

HERALD_CLUSTER_SECRET=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
export HERALD_CLUSTER_SECRET

start_copy() {
  start "$1" --store=replicated --cluster-address="$(host "$1"):4550" \
    --cluster-seed="$(host 384)" --cluster-seed="$(host 512)" --cluster-seed="$(host 1024)"
}

# Stops a node with a signal, and prints its anonymous memory and its peak RSS including mapped files.
end() {
  pid=$(cat "$work/$1.pid")
  awk -v of="$1" '{ is[$1] = $2 / 1024 }
    END { printf "  of %d MiB: %d, with files up to %d\n", of, is["RssAnon:"], is["VmHWM:"] }' "/proc/$pid/status" >&2
  rm "$work/$1.pid"
  kill -"$2" "$pid"
  wait "$pid" 2>/dev/null || [ "$2" = KILL ] || fail "the node with $1 MiB does not stop cleanly"
}

# Repeats a command until it succeeds, as long as all nodes are alive.
await() {
  deadline=$(($(date +%s) + 600))
  while :; do
    "$@" >/dev/null 2>&1 && is_done=yes || is_done=no
    for file in "$work"/*.pid; do
      grep -qs '^VmRSS' "/proc/$(cat "$file")/status" || fail "the node with $(basename "$file" .pid) MiB has died"
    done
    [ $is_done = no ] || return 0
    [ "$(date +%s)" -lt $deadline ] || fail "timed out after ten minutes: $*"
    sleep 1
  done
}

ask() {
  curl --silent --fail --noproxy '*' --max-time 60 "$@"
}

is_ready() {
  ask "http://$(host "$1"):4151/ready"
}

has_copies() {
  ask "http://$(host "$1"):4151/metrics" | grep '^herald_in_sync_replicas 3'
}

create() {
  for topic in 1 2 3; do
    await ask -X POST "http://$(host "$1"):4151/topic/create?topic=t$topic"
    await ask -X POST "http://$(host "$1"):4151/channel/create?topic=t$topic&channel=c"
  done
}

# Sends a node 6 MB, $2 times, as fast as it accepts them: small and large messages for three topics, on six
# connections. A consumer reads meanwhile.
load() {
  "$herald" tail t1 --channel=c -n 20000 --server="$(host "$1")" >/dev/null 2>>"$work/tail.log" &
  clients=$!
  for topic in 1 2 3; do
    for kind in mpub pub; do
      for _ in $(seq "$2"); do
        await ask --data-binary "@$work/lines" "http://$(host "$1"):4151/$kind?topic=t$topic"
      done &
      clients="$clients $!"
    done
  done
  for client in $clients; do
    wait "$client" || fail "a client of the node with $1 MiB has failed"
  done
  clients=
}

mkdir "$work/cgroup"
seq -f %099g 10000 >"$work/lines"
"$herald" version >/dev/null # creates the startup caches, as a package would
# A cached file is charged to the cgroup that reads it first, so the smallest nodes get private copies.
# With shared files, a replicated node appeared to fit in 256 MiB.
home=$(dirname "$(readlink -f "$herald")")
lib=$home/lib jvm=$home/jvm java=$home/java
[ -d "$lib" ] || lib=$home/apps/target/herald/lib jvm=$home/apps/src/package/jvm
[ -d "$java" ] || java=${JAVA_HOME:-$(readlink -f "$(command -v java)" | sed 's|/bin/java$||')}
mkdir "$work/own"
cp -R "$home/herald" "$jvm" "$lib" "$work/own"
cp -RL "$java" "$work/own/java" 2>/dev/null || true # Debian's has a link to sources that are not installed
test -x "$work/own/java/bin/java"
"$work/own/herald" version >/dev/null
for size in 256 $COPIES; do
  mkdir "$groups-$size"
  echo $((size << 20)) >"$groups-$size/$limit"
  [ ! -e "$groups-$size/memory.swappiness" ] || echo 0 >"$groups-$size/memory.swappiness"
  [ ! -e "$groups-$size/memory.swap.max" ] || echo 0 >"$groups-$size/memory.swap.max"
done

echo "Memory: standalone nodes store 300 MB each" >&2
for size in $ALONE; do
  start "$size"
  await is_ready "$size"
  create "$size"
  load "$size" 50
  end "$size" TERM
done

echo "A replicated node warns immediately that 256 MiB is not enough" >&2
mv "$work/256" "$work/384"
start_copy 256
await grep 'WARN: .*needs at least 384 MiB' "$work/256.log"
end 256 KILL

echo "The first node gets 384 MiB and two peers, which copy its store" >&2
rm -r "$work/512" "$work/1024"
for size in $COPIES; do
  start_copy "$size"
  await test -d "$work/$size/raft"
done
for size in $COPIES; do
  await is_ready "$size"
done
await has_copies 384

echo "The smallest node loses its disk and catches up while the others are under load; then it takes load" >&2
end 384 KILL
rm -r "$work/384"
start_copy 384
load 512 20
await is_ready 384
load 384 20
await has_copies 384
for size in $COPIES; do
  end "$size" KILL
done
