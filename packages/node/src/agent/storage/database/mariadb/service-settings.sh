# Writes $work/my.cnf from the option files that $defaults and $extra choose, and from the server's options in the arguments.

: "${work:?}"
# The service's settings decide what its statements mean. Those go that name a port or a peer, which only an instance has.
# So do those by which a replica skips or changes what it gets, because a replay runs as a replica.
{
  echo '[mariadbd]'
  { my_print_defaults ${defaults:+"$defaults"} ${extra:+"$extra"} --mysqld; printf '%s\n' "$@"; } |
    sed -E '/^--(loose[-_])?(replicate[-_]|slave[-_]skip[-_]errors|slave[-_]run[-_]triggers)/d' |
    sed -n '/[$]{/d; /^--\(no-\)\{0,1\}defaults/d; /^--\(user\|log[-_]bin[-_]index\)=/d; s/\\/\\\\/g; s/=\(.*\)/="\1"/; s/^--//p'
} >"$work/my.cnf"
