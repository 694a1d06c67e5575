# Starts the server on stopped data, and checks every table.
# Arguments: the data folder, the server's --defaults-file and --defaults-extra-file, its other options.

set -e
data=$1 defaults=$2 extra=$3
shift 3
PATH=$PATH:/usr/sbin
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
. ./service-settings.sh

mariadbd --defaults-file="$work/my.cnf" --datadir="$data" --user="$(id -un 2>/dev/null || id -u)" \
  --skip-networking --skip-grant-tables --socket="$work/socket" --pid-file="$work/pid" --tmpdir="$work" \
  --log-error="$work/error.log" --general-log=OFF --slow-query-log=OFF --skip-log-bin --skip-slave-start --loose-wsrep-on=OFF \
  --innodb-buffer-pool-size=256M >&2 &
server=$!
until mariadb-admin --no-defaults --socket="$work/socket" --connect-timeout=2 ping >/dev/null 2>&1; do
  kill -0 "$server" 2>/dev/null || break
  sleep 0.2
done

# The program may end with 0 although it has found a damaged table, so its words count too.
mariadb-check --no-defaults --socket="$work/socket" --all-databases --silent >"$work/found" 2>&1 || echo "error: the check has failed" >>"$work/found"
kill "$server" 2>/dev/null || true
wait "$server" && ! grep -qi '^error' "$work/found" && exit 0
grep ERROR "$work/error.log" >&2 || true
cat "$work/found" >&2
exit 1
