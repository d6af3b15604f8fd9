#!/bin/bash
# Measures Herald and its peers, one at a time, and writes the JSON for docs/performance.md. It runs them
# in one order and then in the reverse, so that a drift in the machine's speed affects all alike.
#
#   benchmarks/peers/compare.sh benchmarks/results [BROKER...]
#   ./herald bench --report benchmarks/results
#
# BROKER is one or more of the names in $all below; the default is all of them (about 30 minutes).
# Needs Linux, a built Herald, and nsqd, nats-server and rabbitmq-server in PATH. Maven
# downloads Kafka and the client libraries. Everything listens on 127.0.0.1.
set -eu

all="herald herald-process nsqd kafka rabbitmq nats nats-fsync herald3 kafka3 rabbitmq3 nats3"
here=$(cd "$(dirname "$0")" && pwd)
: "${CHECKOUT:=$here/../..}"          # the Herald to measure
: "${BENCH:=$CHECKOUT/herald bench}"  # its load generator
: "${WORK:=$here/target}"             # libraries, logs and data; must be on the disk to measure
: "${LOADS:=pub8,pubsub8,psync1,psync64}" "${ROUNDS:=2}" "${ROUND_SECONDS:=2}"
: "${WARM_UP:=}"                      # seconds per load; overrides each broker's default below
out=${1:?usage: compare.sh DIRECTORY [BROKER...]}
shift
mkdir -p "$out" "$WORK/logs"
data=$WORK/data
export ERL_EPMD_PORT=21369 ERL_EPMD_ADDRESS=127.0.0.1

[ -d "$WORK/lib" ] || "$here/../../mvnw" -B -q -f "$here/pom.xml" -DoutputDirectory="$WORK/lib" \
  org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
classpath=$WORK/classes:$(echo "$CHECKOUT"/apps/target/herald/lib/herald-{client,protocol,common}-*.jar | tr ' ' :):$WORK/lib/*
[ "$WORK/classes/ClientBench.class" -nt "$here/ClientBench.java" ] ||
  javac -proc:none -cp "$classpath" -d "$WORK/classes" "$here/ClientBench.java" \
    "$here"/../src/main/java/io/herald/benchmarks/{Bodies,FixedLogLines,LogLines,NumberedMessages}.java

pids=()
spawn() { # COMMAND...; sets $pid
  "$@" >>"$WORK/logs/$broker.log" 2>&1 </dev/null &
  pid=$!
  pids+=("$pid")
}
stop() {
  [ ${#pids[@]} = 0 ] || { kill -9 "${pids[@]}" || true; wait; } 2>/dev/null
  pids=()
  rm -rf "$data"
  sync
}
trap stop EXIT
await() { # PATTERN COUNT: waits until the log has that many matching lines
  for _ in $(seq 600); do
    [ "$(grep -c "$1" "$WORK/logs/$broker.log")" -lt "$2" ] || return 0
    sleep 0.2
  done
  echo "$broker did not start; see $WORK/logs/$broker.log" >&2
  return 1
}
await_port() {
  for _ in $(seq 600); do
    ! (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null || return 0
    sleep 0.2
  done
  return 1
}

bench() { # NAME PID_SUFFIX WARM_UP [OPTION...]: measures over the NSQ protocol
  $BENCH "$1=127.0.0.1:21150/21151$2" --only="$LOADS" --rounds="$ROUNDS" --seconds="$ROUND_SECONDS" \
    --warm-up="${WARM_UP:-$3}" --json="$out/$1.$pass.json" "${@:4}"
}
client_bench() { # NAME CLIENT PORT REPLICAS PID WARM_UP: measures through a Java client
  # Without a higher priority (root only), the JIT compiler starves among 64 clients on two cores.
  java -Xms2g -Xmx2g -XX:+UseParallelGC -XX:ThreadPriorityPolicy=1 -XX:CompilerThreadPriority=-15 \
    -cp "$classpath" ClientBench "$2" "$3" "$4" "$5" \
    "$LOADS" "$ROUNDS" "$ROUND_SECONDS" "${WARM_UP:-$6}" "$out/$1.$pass.json" 2>>"$WORK/logs/$broker.log"
}

start_herald() { # NODE FLAG...
  local at=127.0.0.1:2$1 n=$1
  shift
  spawn "$CHECKOUT/herald" start --data-path="$data/$n" --node-name="n$n" --broadcast-address=127.0.0.1 \
    --tcp-address="${at}150" --http-address="${at}151" --lookup-tcp-address="${at}160" \
    --lookup-http-address="${at}161" --console-address="${at}171" "$@"
}

start_herald3() {
  local n secret=$RANDOM$RANDOM$RANDOM$RANDOM$RANDOM$RANDOM$RANDOM$RANDOM
  for n in 1 2 3; do
    HERALD_CLUSTER_SECRET=$secret start_herald $n --store=replicated \
      --cluster-address=127.0.0.1:2${n}550 --cluster-seed=127.0.0.1:2{1,2,3}550
  done
  await READY 3
}

start_kafka() { # NODES
  local n voters= quorum=$(($1 / 2 + 1))
  for n in $(seq "$1"); do voters=$voters,$n@127.0.0.1:2${n}093; done
  for n in $(seq "$1"); do
    cat >"$data/$n.properties" <<END
process.roles=broker,controller
node.id=$n
controller.quorum.voters=${voters#,}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:2${n}092,CONTROLLER://127.0.0.1:2${n}093
log.dirs=$data/$n
log.segment.delete.delay.ms=1000
min.insync.replicas=$quorum
offsets.topic.num.partitions=1
offsets.topic.replication.factor=$1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=$1
share.coordinator.state.topic.min.isr=$quorum
group.share.max.partition.max.record.locks=10000
group.share.partition.max.record.locks=10000
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
END
    java -XX:TieredStopAtLevel=1 -cp "$WORK/lib/*" kafka.tools.StorageTool format \
      -t QmVuY2htYXJrQ2x1c3Rlcg -c "$data/$n.properties" >>"$WORK/logs/$broker.log" 2>&1
    spawn java -Xms1g -Xmx1g -XX:+UseG1GC -cp "$WORK/lib/*" kafka.Kafka "$data/$n.properties"
  done
  for n in $(seq "$1"); do await_port "2${n}092"; done
}

start_rabbitmq() { # NODES
  local n m
  spawn epmd
  for n in $(seq "$1"); do
    mkdir -p "$data/$n"
    {
      echo "listeners.tcp.1 = 127.0.0.1:2${n}672"
      echo "distribution.listener.interface = 127.0.0.1"
      echo "cluster_formation.peer_discovery_backend = classic_config"
      for m in $(seq "$1"); do echo "cluster_formation.classic_config.nodes.$m = n$m@localhost"; done
    } >"$data/$n.conf"
    spawn env HOME="$data/$n" RABBITMQ_ERLANG_COOKIE=benchmark RABBITMQ_NODENAME="n$n@localhost" \
      RABBITMQ_DIST_PORT="2${n}673" RABBITMQ_CONFIG_FILE="$data/$n.conf" RABBITMQ_LOGS=- \
      RABBITMQ_MNESIA_BASE="$data/$n" RABBITMQ_LOG_BASE="$data/$n" RABBITMQ_PID_FILE="$data/$n.pid" \
      RABBITMQ_ENABLED_PLUGINS_FILE="$data/no-plugins" rabbitmq-server
  done
  await 'Server startup complete' "$1" || true
  for n in $(seq "$1"); do # rabbitmq-server is a script; these are the Erlang VMs
    pid=$(cat "$data/$n.pid")
    pids+=("$pid")
  done
}

start_nats() { # NODES JETSTREAM_SETTING
  local n cluster=
  for n in $(seq "$1"); do
    [ "$1" = 1 ] || cluster="cluster { name: bench, listen: \"127.0.0.1:2${n}223\",
      routes: [\"nats://127.0.0.1:21223\", \"nats://127.0.0.1:22223\", \"nats://127.0.0.1:23223\"] }"
    printf 'server_name: n%s\nlisten: "127.0.0.1:2%s222"\njetstream { store_dir: "%s"\n%s }\n%s\n' \
      "$n" "$n" "$data/$n" "$2" "$cluster" >"$data/$n.conf"
    spawn nats-server -c "$data/$n.conf"
  done
  await 'Server is ready' "$1"
  [ "$1" != 1 ] || return 0
  await 'metadata leader' 1 &&
    sleep 3 # the leader rejects streams until it has heard from its peers, and does not log when
}

measure() {
  case $broker in
    herald)
      start_herald 1 && await READY 1 && bench herald "@$pid" 5 &&
        client_bench herald-client herald 21150 1 "$pid" 4
      ;;
    herald-process) start_herald 1 --durability=process && await READY 1 && bench herald-process "@$pid" 5 ;;
    nsqd)
      spawn nsqd --tcp-address=127.0.0.1:21150 --http-address=127.0.0.1:21151 --data-path="$data" \
        --mem-queue-size=2000000 --output-buffer-timeout=10ms
      await_port 21151 && bench nsqd "@$pid" 1
      ;;
    kafka)
      start_kafka 1 && client_bench kafka kafka 21092 1 "$pid" 18 &&
        client_bench kafka-fsync kafka-fsync 21092 1 "$pid" 10
      ;;
    rabbitmq) start_rabbitmq 1 && client_bench rabbitmq rabbitmq 21672 1 "$pid" 3 ;;
    nats) start_nats 1 "" && client_bench nats nats 21222 1 "$pid" 3 ;;
    nats-fsync) start_nats 1 "sync_interval: always" && client_bench nats-fsync nats 21222 1 "$pid" 2 ;;
    herald3) # the first call only warms up, so that no load is measured in the first minute
      start_herald3 && ROUNDS=1 bench herald3 "" 12 --at-leader >/dev/null && rm "$out/herald3.$pass.json" &&
        bench herald3 "" 5 --at-leader
      ;;
    kafka3)
      start_kafka 3 && client_bench kafka3 kafka 21092 3 0 19 &&
        client_bench kafka3-fsync kafka-fsync 21092 3 0 10
      ;;
    rabbitmq3) start_rabbitmq 3 && client_bench rabbitmq3 rabbitmq 21672 3 0 3 ;;
    nats3) start_nats 3 "" && client_bench nats3 nats 21222 3 0 3 ;;
    *) echo "unknown broker $broker; choose from: $all" >&2 && false ;;
  esac
}

version() { grep -Eo '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1; }
jar() { basename "$WORK/lib/$1"-[0-9]*.jar | sed "s/^$1//" | version; }
broker=setup
spawn epmd # otherwise rabbitmqctl leaves one running as a daemon
cat >"$WORK/setup.json" <<END
{
  "date": "$(date +%F)",
  "commit": "$(git -C "$CHECKOUT" rev-parse --short HEAD)",
  "machine": "$(nproc) cores ($(sed -n 's/^model name.*: //p' /proc/cpuinfo | head -n 1)), $(free -g | awk '/^Mem/ { print $2 }') GiB, Linux $(uname -r | cut -d. -f1,2), $(findmnt -no FSTYPE -T "$WORK"), Java $(java -version 2>&1 | version)",
  "versions": {
    "nsqd": "$(nsqd --version 2>/dev/null | version)",
    "Kafka": "$(jar kafka_2.13)",
    "RabbitMQ": "$(rabbitmqctl version | version)",
    "NATS": "$(nats-server --version 2>/dev/null | version)",
    "jnats": "$(jar jnats)",
    "amqp-client": "$(jar amqp-client)"
  }
}
END
stop

status=0
order=$(tr ' ' '\n' <<<"${*:-$all}")
for pass in 1 2; do
  for broker in $order; do
    echo "$(date +%T) $broker"
    mkdir -p "$data"
    rm -f "$out/$broker.$pass.json"
    cp "$WORK/setup.json" "$out"
    : >"$WORK/logs/$broker.log"
    measure || { status=1 && echo "$broker failed; see $WORK/logs/$broker.log" >&2; }
    stop
  done
  order=$(tac <<<"$order")
done
exit $status
