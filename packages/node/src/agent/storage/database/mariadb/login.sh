# Runs the statements of its input as one user of MariaDB or MySQL, by the local socket. The first line of the input is that user's password.
# Arguments: the data folder, the user, three options of the server (--socket, --defaults-file, --defaults-extra-file; each may be empty).
# It ends with 77 if the server refuses the login, with 65 if it refuses a statement, and with 75 if it does not answer.

data=$1 user=$2 socket=$3 defaults=$4 extra=$5
IFS= read -r MYSQL_PWD
export MYSQL_PWD
unset MYSQL_HOST

fail() { echo "$2" >&2; exit "$1"; }
client=$(command -v mariadb || command -v mysql) || fail 65 "the program mariadb or mysql is missing"
[ -n "$socket" ] ||
  socket=$(my_print_defaults ${defaults:+"$defaults"} ${extra:+"$extra"} mysqld mariadbd server 2>/dev/null | grep '^--socket=' | tail -n 1)
run() {
  answer=$("$client" --no-defaults --protocol=socket ${socket:+"$socket"} --user="$user" --default-character-set=utf8mb4 -BNr "$@" 2>&1) && return
  # The client may print the statement too.
  answer=$(printf '%s\n' "$answer" | grep '^ERROR [0-9]' | tail -n 1)
  case $answer in
    'ERROR 1045'* | 'ERROR 1698'* | 'ERROR 1130'* | 'ERROR 4151'*) fail 77 "$answer" ;;
    '' | 'ERROR 2'???\ * | 'ERROR 1040'* | 'ERROR 1053'* | 'ERROR 1317'* | 'ERROR 1927'*) fail 75 "$answer" ;;
    *) fail 65 "$answer" ;;
  esac
}

# A process shares its host's folders, so the default socket may lead to the host's own server.
run -e 'SELECT @@datadir' </dev/null
# shellcheck disable=SC3013
[ "$(printf %s "$answer" | tail -n 1)" -ef "$data" ] || fail 75 "the server at its socket has another data folder"
run
printf '%s\n' "$answer"
