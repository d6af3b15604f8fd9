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

if [ "$REPLICAS" = 1 ]; then
  if has_pod 0 || has_pod 1 || has_pod 2; then
    fail "A cluster cannot shrink to one node. Restore a backup to a new release instead."
  fi
  exit 0
fi

surplus=
for pod in 0 1 2; do
  has_pod $pod || continue
  export HERALD_SERVER="$SCHEME://$NAME-$pod.$DOMAIN:$PORT"
  # A node that has not joined the cluster lists no nodes.
  nodes=$(herald cluster status --json | grep -o '"nodes":\[{[^]]*') || continue
  surplus=
  for number in $(echo "$nodes" | grep -o "[0-9]*\.$NAME-nodes:4550" | cut -d. -f1 | sort -nru); do
    [ "$number" -lt "$REPLICAS" ] || surplus="$surplus $NAME-$number.$NAME-nodes:4550"
  done
  if [ -z "$surplus" ] || herald cluster remove $surplus; then
    exit 0
  fi
done

# An upgrade that deletes no pods must proceed, because it may be what repairs the cluster.
if [ -n "$surplus" ] || has_pod "$REPLICAS" || has_pod $((REPLICAS + 1)); then
  fail "Cannot shrink the cluster to $REPLICAS nodes. No pod has been deleted."
fi
