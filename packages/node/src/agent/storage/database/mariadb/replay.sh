# Lets the server apply files of its binary log, as a replica applies its relay log. That needs no login, and keeps who has run each statement.
# Arguments: the data folder, the log's folder, the names of the files, the server's --defaults-file and --defaults-extra-file, its other options.
# The input has the statements that the server runs at its start. The output has the file's number and the position, as they grow.

set -e
data=$1 log=$2 names=$3 defaults=$4 extra=$5
shift 5
PATH=$PATH:/usr/sbin
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
sed "s|WORK_FOLDER|$work|" >"$work/start.sql"

number=0
for name in $names; do
  number=$((number + 1))
  relay=$work/relay.$(printf %06d "$number")
  ln -s "$log/$name" "$relay"
  echo "$relay"
done >"$work/relay.index"

. ./service-settings.sh

mariadbd --defaults-file="$work/my.cnf" --datadir="$data" --user="$(id -un 2>/dev/null || id -u)" \
  --skip-networking --socket="$work/socket" --pid-file="$work/pid" --tmpdir="$work" --secure-file-priv="$work" \
  --log-error="$work/error.log" --general-log=OFF --slow-query-log=OFF --skip-log-bin --event-scheduler=OFF --loose-wsrep-on=OFF \
  --innodb-buffer-pool-size=128M --innodb-flush-log-at-trx-commit=0 --innodb-buffer-pool-dump-at-shutdown=OFF \
  --server-id=4294967294 --skip-slave-start --slave-parallel-threads=0 --relay-log-recovery=OFF --relay-log-purge=OFF \
  --relay-log="$work/relay" --relay-log-index="$work/relay.index" \
  --master-info-file="$work/master.info" --relay-log-info-file="$work/relay.info" --init-file="$work/start.sql" >&2 &
server=$!

# The server greets no client before those statements have ended, with or without an error. A refused login is a greeting too.
until mariadb-admin --no-defaults --socket="$work/socket" --connect-timeout=2 ping >/dev/null 2>&1; do
  kill -0 "$server" 2>/dev/null || break
  sed -n '2{s/.*\.//;N;s/\n/ /;p;}' "$work/relay.info" 2>/dev/null || true
  sleep 0.2
done
kill "$server" 2>/dev/null || true
wait "$server" && [ "$(cat "$work/is-done" 2>/dev/null)" = 1 ] && exit 0
grep ERROR "$work/error.log" >&2
exit 1
