# Signals the workload's command while the guest shuts down, and waits for its end.

: "${signal?}"
cd /run/aether || exit
: >stopping
[ -e pid ] && kill -s "$signal" "$(cat pid)" || exit 0
while [ -e pid ]; do sleep 0.1; done
