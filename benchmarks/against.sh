#!/usr/bin/env bash
# Compares the speed of the working tree with that of a commit, on an otherwise idle Linux machine.
# Usage: benchmarks/against.sh COMMIT [LOAD,...] [NODE FLAG...]
# The loads are those of ./herald bench --list, and the flags default to --durability=process.
# Two JVMs of one build differ by up to a fifth, so each of four pairs of new nodes is one sample.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=$(git rev-parse --quiet --verify "${1:-}^{commit}") || { sed -n '2,4s/^# //p' benchmarks/against.sh >&2 && exit 2; }
loads=${2:-pub1,drain1,pubsub8,fanout5,psync64,rdy1,topics100}
flags=("${@:3}")
[ $# -gt 2 ] || flags=(--durability=process)
export LC_ALL=C

old=$PWD/benchmarks/target/$commit
[ -d "$old" ] || git clone --quiet --shared --no-checkout . "$old"
git -C "$old" checkout --quiet --detach "$commit"
"$old/herald" --version > /dev/null # builds it once
./herald build
./herald bench --list > /dev/null

work=$(mktemp -dp benchmarks/target) # /tmp may be in memory
stop() {
  jobs -p | xargs -r kill 2> /dev/null || true
  wait
}
trap 'stop; rm -rf "$work"' EXIT

# Starts the node $1 of the checkout $2 on the ports from $3, and adds it to $brokers.
start() {
  local host=127.0.0.1
  rm -rf "${work:?}/$1"
  "$2/herald" start --data-path="$work/$1" --tcp-address=$host:"$3" --http-address=$host:$(($3 + 1)) \
    --lookup-tcp-address=$host:0 --lookup-http-address=$host:0 --console-address=$host:0 "${flags[@]}" \
    > "$work/$1.log" 2>&1 &
  brokers+=("$1=$host:$3/$(($3 + 1))@$!")
  until curl --silent --fail --output /dev/null http://$host:$(($3 + 1))/ping; do
    kill -0 $! 2> /dev/null || { cat "$work/$1.log" >&2 && exit 1; }
    sleep 0.2
  done
}

for pair in 1 2 3 4; do
  echo "Pair $pair of 4" >&2
  brokers=() sign=$((pair % 2 ? 1 : -1)) # each build goes first twice
  start new . 24150
  start old "$old" 24250
  [ $sign = 1 ] || brokers=("${brokers[1]}" "${brokers[0]}")
  ./herald bench "${brokers[@]}" --only="$loads" --seconds=0.5 --warm-up=3 --rounds=5 |
    awk -v pair=$pair -v sign=$sign '/times the speed/ { print $1, pair, sign * log($3), sign * log($7) }' \
      >> "$work/samples"
  stop
done

echo "The working tree relative to ${commit:0:9}, with 95% confidence intervals:"
awk '
  function interval(logs, load,   pair, mean, squares, half) {
    for (pair = 1; pair <= 4; pair++) mean += logs[load, pair] / count[load, pair] / 4
    for (pair = 1; pair <= 4; pair++) squares += (logs[load, pair] / count[load, pair] - mean) ^ 2
    half = 3.18 * sqrt(squares / 3 / 4) # the t distribution with three degrees of freedom
    return sprintf("%.2f (%.2f-%.2f)", exp(mean), exp(mean - half), exp(mean + half))
  }
  function add(load) { count[load, $2]++; rate[load, $2] += $3; cpu[load, $2] += $4 }
  $2 == 1 { loads[++n] = $1 }
  { add($1); add("all") }
  END {
    if (n > 1) loads[++n] = "all"
    for (i = 1; i <= n; i++)
      printf "%-10s rate %s  CPU per message %s\n", loads[i], interval(rate, loads[i]), interval(cpu, loads[i])
  }' "$work/samples"
