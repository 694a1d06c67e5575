# Starts port-relay.program.ts beside a machine's engine, and waits until it listens.

: "${node?}" "${program?}" "${settings?}"
rm -f relay-ready
# This shell becomes the engine. A machine ends with its relay, so that its restart policy brings both back.
{ "$node" --max-semi-space-size=1 -e "$program" "$settings"; kill $$; } &
until [ -e relay-ready ]; do sleep 0.02; done
