# On the old host: lets one ssh key read one path with rsync, and nothing else.
# Prints the host's key, and then waits. Each line of its input flushes the path's files, and prints the time before that.
# The key is withdrawn when the input ends, so also when the operator's command is killed. If this host dies first, the key expires.

: "${path?}" "${public_key?}" "${is_file?}"
set -e
PATH=$PATH:/usr/sbin
command -v rsync >/dev/null || { echo 'it lacks rsync; install that there' >&2; exit 1; }
as_root=
[ "$(id -u)" = 0 ] || as_root='sudo -n'

real_path=$($as_root realpath -e -- "$path")
[ -n "$is_file" ] || real_path=$real_path/
# The client chooses only the letters that name its protocol's features. The login's shell expands both values.
# shellcheck disable=SC2016
features='$(expr \"$SSH_ORIGINAL_COMMAND\" : \".* -[[:alpha:]]*e[.]\([[:alpha:]]*\) \")'
sent_path="\\\"\$(echo $(printf %s "$real_path" | base64 -w 0) | base64 -d)\\\""
sender="$as_root rsync --server --sender -lHogtprSe.$features --specials --numeric-ids . $sent_path"
options="restrict,expiry-time=\"$(date -d '7 days' +%Y%m%d)\",command=\"$sender\""

settings=$($as_root sshd -T)
# Newer releases of OpenSSH print capitals in keywords, and list a post-quantum host key last, which older clients do not know.
settings=$(echo "$settings" | sed '/^HostKey .*mldsa/d; s/^HostKey /hostkey /; s/^AuthorizedKeysFile /authorizedkeysfile /')
keys=$(echo "$settings" | sed -n "s|%h|$HOME|g; s|%u|$(id -un)|g; s/^authorizedkeysfile \([^ ]*\).*/\1/p")
mkdir -p "${keys%/*}"
# Several volumes withdraw their keys at once.
trap '$as_root flock "${keys%/*}" sed -i --follow-symlinks "\|$public_key|d" "$keys"' EXIT
trap 'exit 1' HUP INT PIPE TERM
if [ -s "$keys" ] && [ -n "$($as_root tail -c 1 "$keys")" ]; then echo | $as_root tee -a "$keys" >/dev/null; fi
printf '%s %s\n' "$options" "$public_key" | $as_root tee -a "$keys" >/dev/null

host_key=$(echo "$settings" | sed -n 's/^hostkey //p' | tail -n 1)
$as_root ssh-keygen -y -f "$host_key"
while read -r _; do
  now=$(date +%s)
  $as_root sync -f -- "$real_path"
  echo "$now"
done
