# Makes the host a node. The agent runs from /opt/aether, as after the component `aether`. A host that has joined needs no invitation.
# Prints the result as JSON.

: "${token?}" "${timeout_ms?}"
has_bundle || { rm -rf /opt/aether.new; mv -T aether /opt/aether.new; sync -f /opt; mv -T /opt/aether.new /opt/aether; }
[ -x /opt/aether/bin/aether ] || fail "another installation of Aether is in /opt/aether; remove it, and run this again"
set -- "${invitation?}"
printf %s "$token" | /opt/aether/bin/aether agent join --timeout "${timeout_ms}ms" -o json "$@"
