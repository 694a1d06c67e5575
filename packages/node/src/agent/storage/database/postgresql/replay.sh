# Replays the log in pg_wal, and runs the SQL on its input. Arguments: the data folder, its major version, the server's options.

data=$1 version=$2
shift 2
. ./single-user.sh
: >"$data/recovery.signal"
postgres --single -D "$data" "$@" template1
