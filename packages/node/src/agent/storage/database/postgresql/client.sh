# Runs a client of the server as its superuser, by the local socket. Arguments: the data folder, its major version, PGOPTIONS, the command.
# The input begins with the service's variables, one on a line, up to an empty line. The command gets the rest.

data=$1 version=$2 options=$3
shift 3
. ./programs.sh
while IFS= read -r variable && [ -n "$variable" ]; do export "${variable?}"; done

fail() { echo "$2" >&2; exit "$1"; }
line() { sed -n "$1p" "$data/postmaster.pid" 2>/dev/null; }
# The value of the variable $1, or of the file that $1_FILE names.
value() {
  eval "given=\${$1:-} file=\${$1_FILE:-}"
  if [ -n "$given" ]; then printf %s "$given"; elif [ -n "$file" ]; then cat "$file" 2>/dev/null; fi
}
runs_entry_point() {
  for process in /proc/[0-9]*; do
    tr '\0' ' ' <"$process/cmdline" | grep -q '^[^ ]*sh [^ ]*entrypoint' && return
  done 2>/dev/null
  return 1
}

case $(line 8) in ready* | standby*) ;; *) fail 75 "the server is not running, or it is starting or stopping" ;; esac
# A copy of a data folder has this file too, which leads to the original's server.
# shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
[ ! -e "$(line 2)/PG_VERSION" ] || [ "$(line 2)" -ef "$data" ] || fail 75 "the server runs on another folder"
address=$(line 6)
# The entry point of the official image fills a new database by a server without a port, and then stops that.
if [ -z "$address" ] && [ ! -e "$data/standby.signal" ] && runs_entry_point; then fail 75 "the image is still setting the database up"; fi
case $address in '*' | 0.0.0.0 | ::) address=localhost ;; esac
PGHOST=$(line 5)
[ -n "$PGHOST" ] || PGHOST=$address
unset PGHOSTADDR PGSERVICE PGTARGETSESSIONATTRS PGSSLMODE
PGPORT=$(line 4) PGOPTIONS=$options
export PGHOST PGPORT PGOPTIONS PGAPPNAME=aether PGCLIENTENCODING=UTF8 PGCONNECT_TIMEOUT=20 LC_MESSAGES=C

answer="" first_answer=""
# is_superuser USER PASSWORD
is_superuser() {
  [ -n "$1" ] || return 1
  export PGUSER="$1" PGPASSWORD="$2"
  # A session in template1 would hinder CREATE DATABASE, so it is the last choice.
  for PGDATABASE in postgres "$1" template1; do
    export PGDATABASE
    answer=$(psql -XAtw -c 'show is_superuser' 2>&1 </dev/null)
    case $answer in *'database "'*'" does not exist'*) ;; *) break ;; esac
  done
  # A warning, such as one about a collation, comes before the answer.
  case $(printf %s "$answer" | tail -n 1) in on) return ;; off) answer="$1 is no superuser" ;; esac
  first_answer=${first_answer:-$answer}
  return 1
}

# Each failed attempt leaves a line in the server's log, so the likeliest comes first. Bitnami's variables begin with POSTGRESQL.
user=$(value POSTGRES_USER) password=$(value POSTGRES_PASSWORD) own_user=${PGUSER:-} own_password=${PGPASSWORD:-}
[ -n "$password" ] || password=$(value POSTGRESQL_PASSWORD)
of_postgres=$(value POSTGRESQL_POSTGRES_PASSWORD)
[ -n "$of_postgres" ] || of_postgres=$(value POSTGRES_POSTGRES_PASSWORD)
[ -z "$of_postgres" ] || user=""
if is_superuser "$user" "$password" || is_superuser postgres "${of_postgres:-${password:-$own_password}}" ||
  is_superuser "$own_user" "$own_password" || is_superuser "$(id -un 2>/dev/null)" ""; then
  exec "$@"
fi
# psql shows no SQLSTATE for a failed login. The words choose only the advice: with both codes the log is copied from its files.
# A server that lacks even template1 is damaged, so no other login would help.
case $first_answer in
  *'database "'*'" does not exist'*) fail 75 "$first_answer" ;;
  *'authentication failed'* | *'no password supplied'* | *'does not exist'* | *pg_hba.conf* | *'no superuser'* | *'not permitted'* | *'not found'*)
    fail 77 "$first_answer" ;;
  *) fail 75 "$first_answer" ;;
esac
