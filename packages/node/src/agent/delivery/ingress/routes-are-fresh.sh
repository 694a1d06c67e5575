# keepalived's track script, which fails when the routes are stale: the agent's lease, whose end is in the file fresh.until, has run out.
# The script reads the clock itself, so it also fails when the agent has died.

read -r now _ </proc/uptime && read -r until <"$0.until" && [ "${now%.*}${now#*.}" -lt "$until" ]
