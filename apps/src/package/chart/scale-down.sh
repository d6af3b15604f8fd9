# Runs before an upgrade or rollback, and removes the nodes whose pods are about to be deleted.
# It asks the cluster for them, because a rollback and "helm template" do not know the current size.
set -eu

# The Secret is missing if this upgrade creates it. The running nodes then cannot need its token.
[ -s "${HERALD_TOKEN_FILE:-}" ] || unset HERALD_TOKEN_FILE

exists() {
  getent hosts "$1" >/dev/null
}

fail() {
  echo "$1 No pod has been deleted." >&2
  exit 1
}

# Whether a node is running, whatever TLS and token it needs. This request has no credentials.
responds() {
  reply=$(
    unset HERALD_TOKEN_FILE HERALD_CLIENT_CA_FILE
    herald cluster status --server="http://$1:4151" 2>&1
  ) || [ $? = 4 ] || printf %s "$reply" | grep -qE 'requires (a token|HTTPS)'
}

# Whether each pod that has an address is one of the first $REPLICAS.
keepsEveryPod() {
  all=$(getent hosts "$DOMAIN") || return
  kept=$(for pod in $(seq 0 $((REPLICAS - 1))); do getent hosts "$NAME-$pod.$DOMAIN" || true; done)
  for address in $(printf '%s\n' "$all" | cut -d ' ' -f 1); do
    printf '%s\n' "$kept" | cut -d ' ' -f 1 | grep -qxF "$address" || return
  done
}

skip="If this change does not lower replicas, you can repeat it with --no-hooks."

if ! exists "$NAME-0.$DOMAIN" && ! exists "$NAME-1.$DOMAIN" && ! exists "$NAME-2.$DOMAIN"; then
  exists "node-$NAME-0.$DOMAIN" && exit 0 # a single node
  exists "$SERVICE" && fail "No node is running. $skip"
  exists kubernetes.default.svc || fail "DNS does not work; check the network policies."
  exit 0 # Argo CD's first installation
fi
[ "$REPLICAS" -gt 1 ] || fail "A cluster cannot shrink to one node; restore a backup to a new release."

# One node is not enough, because it may be cut off and not know of the newest nodes.
answers=0 surplus= removed=
for pod in 0 1 2; do
  export HERALD_SERVER="$SCHEME://$NAME-$pod.$DOMAIN:$PORT"
  status=$(herald cluster status --json) || [ $? = 4 ] || continue # 4 = it has a problem
  case $status in *'"nodes":[{'*) ;; *) continue ;; esac # it has not joined a cluster
  # Every address counts, wherever it is in the response.
  nodes=$(printf %s "$status" | grep -oE "$NAME-[0-9]+\.$NAME-nodes:4550") || continue
  answers=$((answers + 1))
  for node in $nodes; do
    case "$removed$surplus" in *" $node"*) continue ;; esac
    host=${node%%.*}
    [ "${host##*-}" -lt "$REPLICAS" ] || surplus="$surplus $node"
  done
  [ -z "$surplus" ] || herald cluster remove $surplus || continue # retry through the next node
  removed=$removed$surplus surplus=
done
[ -z "$surplus" ] || fail "Cannot remove$surplus."
[ $answers -lt 2 ] || exit 0

# This hook has the TLS and token settings of the new release, which the running nodes may reject.
running=0
for pod in 0 1 2; do
  if responds "$NAME-$pod.$DOMAIN"; then running=$((running + 1)); fi
done
[ $running -ge 2 ] && keepsEveryPod && exit 0
fail "Fewer than two of the first three nodes listed the cluster's nodes. Do not change TLS or tokens while you shrink. $skip"
