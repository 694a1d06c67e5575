# `clock` sets `now` from /proc/uptime. The leading 1 keeps hundredths such as "08" from being read as octal.
# shellcheck disable=SC2034 # Callers read it.
clock() { read -r now _ </proc/uptime; now=$((${now%.*} * 1000 + 1${now#*.} * 10 - 1000)); }
