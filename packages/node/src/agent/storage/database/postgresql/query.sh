# Runs the SQL on its input on stopped data. Arguments: the data folder, its major version, the database, the server's options.

data=$1 version=$2 database=$3
shift 3
. ./single-user.sh
postgres --single -D "$data" "$@" -- "$database"
