# Runs before every upgrade and rollback, and removes the nodes whose pods are about to be deleted.
# It asks the cluster for them, because a rollback and "helm template" do not know the current size.
set -u

has_pod() {
  getent hosts "$NAME-$1.$DOMAIN" >/dev/null
}

fail() {
  echo "$1" >&2
  exit 1
}

deletes_pods() {
  has_pod "$REPLICAS" || has_pod $((REPLICAS + 1))
}

# Without DNS, there would seem to be no pods.
getent hosts kubernetes.default.svc >/dev/null \
  || fail "Cannot find the pods, because DNS does not work. Check the network policies."

if [ "$REPLICAS" = 1 ]; then
  if has_pod 0 || has_pod 1 || has_pod 2; then
    fail "A cluster cannot shrink to one node. Restore a backup to a new release instead."
  fi
  exit 0
fi

surplus= removed= safe=no
for pod in 0 1 2; do
  has_pod $pod || continue
  export HERALD_SERVER="$SCHEME://$NAME-$pod.$DOMAIN:$PORT"
  # A node that has not joined the cluster lists no nodes.
  nodes=$(herald cluster status --json | grep -o '"nodes":\[{[^]]*') || continue
  for number in $(echo "$nodes" | grep -o "[0-9]*\.$NAME-nodes:4550" | cut -d. -f1 | sort -nru); do
    node=$NAME-$number.$NAME-nodes:4550
    case "$removed$surplus" in *" $node"*) continue ;; esac
    [ "$number" -lt "$REPLICAS" ] || surplus="$surplus $node"
  done
  [ -z "$surplus" ] || herald cluster remove $surplus || continue
  removed=$removed$surplus surplus= safe=yes
  # Ask the others too: this node may be cut off, or another may have joined in the meantime.
  deletes_pods || break
done

# An upgrade that deletes no pods must proceed, because it may be what repairs the cluster.
if [ -n "$surplus" ] || { [ $safe = no ] && deletes_pods; }; then
  fail "Cannot shrink the cluster to $REPLICAS nodes. No pod has been deleted."
fi
