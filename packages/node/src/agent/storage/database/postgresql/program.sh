# Runs one of PostgreSQL's programs. Arguments: the data folder, its major version, the command.

data=$1 version=$2
shift 2
. ./programs.sh
exec "$@"
