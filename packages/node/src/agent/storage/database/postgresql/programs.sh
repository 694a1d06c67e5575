# Puts the server's own programs first on the PATH. $data is the data folder, and $version its major version.
# Debian keeps them off the PATH, and a host may have several versions. A server notes its own path in postmaster.opts.

: "${data:?}" "${version:?}"
PATH=/usr/lib/postgresql/$version/bin:/usr/pgsql-$version/bin:$PATH
started=$(sed -n '1{s/ ".*//;p;}' "$data/postmaster.opts" 2>/dev/null) || true
case $started in /*/postgres | /*/postmaster) PATH=${started%/*}:$PATH ;; esac
export PATH
