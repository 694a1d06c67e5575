# Prints the data folder that PostgreSQL's image would use, then what the server says of its version. Arguments: the data's major version,
# and the names under which the server may be installed.

version=$1
shift
printf '%s\n' "${PGDATA:-}"
for program; do
  # An image that upgrades by itself has the earlier version's programs too. Those of pgautoupgrade lie in /usr/local-pgNN.
  for earlier in "/usr/lib/postgresql/$version" "/usr/pgsql-$version" "/usr/local-pg$version"; do
    [ ! -x "$earlier/bin/$program" ] || exec "$earlier/bin/$program" --version
  done
  ! command -v "$program" >/dev/null || exec "$program" --version
done
