# Runs as root in a minimal Debian system booted with systemd; see test.sh.
export LC_ALL=C.UTF-8
touch /booted

fail() {
  echo "FAILED: $*"
  tail -n 30 /tmp/*.log || true
  journalctl --no-pager --unit=herald --lines=100
  exit 1
}

# Repeats a command until it succeeds.
await() {
  deadline=$((SECONDS + 300))
  until "$@" >/tmp/await.log 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "timed out after five minutes: $*"
    sleep 0.3
  done
}

publish() {
  herald publish orders "$1" >/dev/null || fail "the node did not accept '$1'"
}

is_next() {
  [ "$(timeout 60 herald tail orders --channel=billing -n 1 2>/dev/null)" = "$1" ]
}

consume() {
  is_next "$1" || fail "there is no '$1'"
}

process() {
  systemctl show --property=MainPID --value herald
}

# Whether systemd has started a process other than $1, and the service is in state $2.
is_other() {
  [[ $(process) != @(0|"$1") && $(systemctl is-active herald) = "$2" ]]
}

# Whether the current node process has logged this; accepts additional journalctl options.
has_logged() {
  journalctl --quiet _PID="$(process)" --grep="$@"
}

# Kills the creation of the startup caches once it has started writing.
interrupt_preparation() {
  rm /usr/lib/herald/classes-*
  setsid herald version >/dev/null 2>&1 &
  await compgen -G '/usr/lib/herald/classes-*.data'
  kill -9 -- -$!
  wait $! 2>/dev/null || true
}

# Reinstalls the package while the node is not ready; a new process must replace it.
upgrade_unready() {
  old=$(process)
  dpkg --force-confold -i /old.deb >/tmp/dpkg.log 2>&1 || fail "dpkg"
  await is_other "$old" activating
  ! journalctl --quiet _PID="$old" --grep='^READY|NoClassDefFound|ZipException' || fail "the old node"
}

others() {
  nsenter --net=/run/netns/others "$@"
}

has_copied_some() {
  [ "$(du -sm /var/lib/herald/journal | cut -f 1)" -gt 2 ]
}

has_three_replicas() {
  printf 'GET /metrics HTTP/1.0\r\n\r\n' >&0 && grep '^herald_in_sync_replicas 3'
} <>/dev/tcp/127.0.0.1/4151

echo "The service: install, start"
dpkg -i /old.deb >/dev/null
systemctl --quiet enable --now herald
herald topic create orders
herald channel create orders billing
publish 'order 1'

echo "Stop: a consumer that holds its message gets more than half of the 8 s of --drain-timeout"
exec 3<>/dev/tcp/127.0.0.1/4150
printf '  V2SUB orders billing\nRDY 1\n' >&3
head -c 51 <&3 | grep -aq 'order 1' || fail "the consumer gets nothing"
begun=$SECONDS
systemctl stop --no-block herald
cat <&3 >/dev/null
[ $((SECONDS - begun)) -ge 5 ] || fail "the consumer had $((SECONDS - begun)) s"
exec 3<&-

echo "The journal: -p warning shows what is wrong, and nothing else"
echo 'HERALD_MSG_TIMEOUT=never' >>/etc/default/herald
! systemctl restart herald 2>/dev/null || fail "the node starts with an invalid setting"
await journalctl --quiet --priority=warning --grep=never
sed -i '$d' /etc/default/herald
systemctl start herald
await has_logged '^READY'
! journalctl --quiet --priority=warning --unit=herald --grep='^READY| INFO: ' || fail "informational lines are logged as warnings"

echo "Kill the node"
killed=$(process)
kill -9 "$killed"
await is_other "$killed" active
consume 'order 1'

echo "Upgrade, with herald.conf changed on both sides: the node keeps running while dpkg prompts"
echo 'herald.msg-timeout = 7s' >>/etc/herald/herald.conf
old=$(process)
mkfifo /answers
dpkg -i /new.deb <>/answers >/tmp/dpkg.log 2>&1 &
await grep 'default=N' /tmp/dpkg.log
publish 'order 2'
consume 'order 2'
publish 'order 3'
[ "$(process)" = "$old" ] || fail "the node was restarted too early"
echo >/answers
wait $! || fail "dpkg"
await is_other "$old" active
consume 'order 3'
[ "$(herald version | cut -d ' ' -f 2)" = "v$1" ] || fail "this is not the new version"
herald config show --config=/etc/herald/herald.conf | grep -q 'msg-timeout  *7s' || fail "the setting is gone"

echo "Replication: upgrade after an interrupted preparation, while the node starts and waits for the others"
publish 'order 4'
seq -f %099999g 300 | herald publish ballast >/dev/null 2>&1
ip netns add others
ip link add here type veth peer name there netns others
ip address add 10.0.0.1/24 dev here
ip link set here up
others ip -batch - <<END
address add 10.0.0.2/24 dev there
address add 10.0.0.3/24 dev there
link set there up
link set lo up
END
cat >>/etc/herald/herald.conf <<END
herald.store = replicated
herald.cluster-seed = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
herald.cluster-secret = "7f3c9a1e5b8d2046e1a7"
END
echo 'HERALD_BROADCAST_ADDRESS=10.0.0.1' >>/etc/default/herald
systemctl restart --no-block herald
await test -d /var/lib/herald/raft
interrupt_preparation
upgrade_unready
[ "$(find /usr/lib/herald/classes-* ! -empty -name '*.jsa' | wc -l) $(ls -d /usr/lib/herald/classes-* | wc -l)" = "2 2" ] ||
  fail "expected exactly two startup caches"
cp -a /usr/lib/herald /tmp/others
for at in 10.0.0.2 10.0.0.3; do
  HERALD_HEAP=256m HERALD_JAVA_OPTS=-XX:TieredStopAtLevel=1 others /tmp/others/herald start \
    --config=/etc/herald/herald.conf --data-path=/tmp/$at --node-name=$at --broadcast-address=$at \
    --cluster-address=$at:4550 --tcp-address=$at:4150 --http-address=$at:4151 --lookup-tcp-address=$at:4160 \
    --lookup-http-address=$at:4161 --console-address=$at:4171 >/tmp/$at.log 2>&1 &
done
await grep '^READY' /tmp/10.0.0.2.log
await grep '^READY' /tmp/10.0.0.3.log
await has_three_replicas
await is_next 'order 4'

echo "Cut the network: the others stay available; the node warns and rejoins without systemd's help"
old=$(process)
cut=$(date +%s)
others ip link set there down
await others herald publish orders 'order 5' --server=10.0.0.2:4151
await has_logged ' WARN: ' --priority=warning --since="@$cut"
others ip link set there up
await is_next 'order 5'
[ "$(process)" = "$old" ] || fail "the node exited"
await has_three_replicas

echo "Lose the disk, and upgrade while the node copies, through a network that is too slow to finish"
await herald publish orders 'order 6'
systemctl stop herald
rm -r /var/lib/herald/*
others tc qdisc add dev there root tbf rate 16mbit burst 64kb latency 50ms
systemctl start --no-block herald
await has_copied_some
others tc qdisc change dev there root tbf rate 1mbit burst 64kb latency 50ms
upgrade_unready
others tc qdisc delete dev there root
await has_three_replicas
await herald verify --replicas
await is_next 'order 6'

echo "Remove after an interrupted preparation while the node starts, purge"
for file in /etc/herald/herald.conf /etc/default/herald /var/lib/herald/journal; do
  ! setpriv --reuid=games --regid=games --clear-groups test -r $file || fail "$file is world-readable"
done
interrupt_preparation
old=$(process)
systemctl restart --no-block herald
await is_other "$old" activating
dpkg -r herald >/dev/null
[ "$(process)" = 0 ] || fail "the node still runs"
[ ! -e /usr/bin/herald ] || fail "there is still a herald"
[ -n "$(ls /var/lib/herald)" ] || fail "the messages are gone"
dpkg -P herald >/dev/null
left=$(find / -xdev -path /proc -prune -o -iname '*herald*' -print | grep -v '^/tmp' || true)
[ -z "$left" ] || fail "left behind: $left"
! getent passwd herald || fail "there is still a user"
