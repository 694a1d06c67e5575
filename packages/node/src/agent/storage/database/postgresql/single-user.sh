# Runs the SQL on its input in single-user mode. Arguments: the data folder, its major version, the database, the server's options.
# In that mode the server has no socket and no other process, so neither a subscription, a background worker nor an archiver acts.

data=$1 version=$2 database=$3
shift 3
. ./programs.sh
# The server reads this variable, which may name a port that only an instance has.
unset PGPORT

# That mode needs a name for its user. Images that run under any user id bring nss_wrapper for this.
if ! id -un >/dev/null 2>&1; then
  for library in /usr/lib/libnss_wrapper.so /usr/lib/*/libnss_wrapper.so /opt/bitnami/common/lib/libnss_wrapper.so; do
    [ -f "$library" ] || continue
    echo "postgres:x:$(id -u):$(id -g)::/:/bin/false" >"$data/aether_passwd"
    echo "postgres:x:$(id -g):" >"$data/aether_group"
    export LD_PRELOAD="$library" NSS_WRAPPER_PASSWD="$data/aether_passwd" NSS_WRAPPER_GROUP="$data/aether_group"
  done
fi
trap 'rm -f "$data/aether_passwd" "$data/aether_group"' EXIT

# The configuration may lie outside the data, or an entry point may write it. A replay can do without.
postgres -C data_directory -D "$data" "$@" >/dev/null 2>&1 </dev/null || set -- "$@" -c config_file=/dev/null
chmod 700 "$data"
postgres --single -D "$data" "$@" -- "$database"
