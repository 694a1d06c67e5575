# Runs a client of the server by the local socket, with the first login that may copy the server.
# Arguments: the data folder, three options of the server (--socket, --defaults-file, --defaults-extra-file; each may be empty), the command.
# The first line of the input is root's password, or empty. The command gets the rest.

data=$1 socket=$2 defaults=$3 extra=$4 program=$5
shift 5
IFS= read -r password
file=${MARIADB_ROOT_PASSWORD_FILE:-${MYSQL_ROOT_PASSWORD_FILE:-}}
[ -n "$password" ] || [ -z "$file" ] || password=$(cat "$file" 2>/dev/null)

fail() { echo "$2" >&2; exit "$1"; }
for needed in mariadb my_print_defaults "$program"; do
  command -v "$needed" >/dev/null || fail 69 "$needed"
done
[ -n "$socket" ] || socket=$(my_print_defaults ${defaults:+"$defaults"} ${extra:+"$extra"} --mysqld | grep '^--socket=' | tail -n 1)
unset MYSQL_HOST

user="" answer="" refusal=""
# may_copy USER PASSWORD. The statement needs a privilege that only an administrator has.
may_copy() {
  [ -n "$1" ] || return 1
  user=$1
  export MYSQL_PWD="$2"
  answer=$(mariadb --no-defaults --protocol=socket ${socket:+"$socket"} --user="$1" --connect-timeout=20 -BNr \
    -e 'SHOW MASTER STATUS; SELECT @@datadir' 2>&1 </dev/null) && return
  case $answer in *'ERROR 1045'* | *'ERROR 1698'* | *'ERROR 1227'* | *'ERROR 1130'* | *'ERROR 4151'* | *'ERROR 1820'*) ;; *) fail 75 "$answer" ;; esac
  refusal=${refusal:-$answer}
  return 1
}

# Each failed attempt leaves a line in the server's log. So none is made that must fail, and the likeliest comes first.
unknown=${MARIADB_RANDOM_ROOT_PASSWORD:-}${MYSQL_RANDOM_ROOT_PASSWORD:-}${MARIADB_ROOT_PASSWORD_HASH:-}${MARIADB_ROOT_PASSWORD_HASH_FILE:-}
[ -z "$unknown" ] || [ -n "$password${MARIADB_HOME:-}${MARIADB_MYSQL_LOCALHOST_GRANTS:-}" ] || [ -e "$data/aether-bin.index" ] ||
  fail 77 "root's password is not known"
own=$(id -un 2>/dev/null)
{ [ -n "$password" ] && may_copy root "$password"; } || may_copy "$own" "" || may_copy root "" || fail 77 "$refusal"

# A process shares its host's folders, so the default socket may lead to the host's own server.
# shellcheck disable=SC3013
[ "$(printf %s "$answer" | tail -n 1)" -ef "$data" ] || fail 75 "the server at its socket has another data folder"
exec "$program" --no-defaults --protocol=socket ${socket:+"$socket"} --user="$user" "$@"
