# Runs as root in a minimal Debian system; see test.sh.
export LC_ALL=C.UTF-8 HERALD_HEAP=256m
log=/tmp/node.log
herald=/opt/herald-$1/herald

fail() {
  echo "FAILED: $*" >&2
  cat $log >&2
  exit 1
}

echo "The archive: unpack, start"
! command -v java || fail "Java is already installed"
install -d -o games -g games /tmp/data
setpriv --reuid=games --regid=games --clear-groups "$herald" start --data-path=/tmp/data >$log 2>&1 &
until grep -q '^READY' $log; do
  kill -0 $! 2>/dev/null || fail "the node does not start"
  sleep 0.2
done
"$herald" topic create greetings
"$herald" channel create greetings first
"$herald" publish greetings hello
[ "$("$herald" tail greetings --channel=first -n 1 2>/dev/null)" = hello ] || fail "there is no greeting"
kill $!
wait $! || fail "the node exited with $?"
rm -r /opt/herald-*
