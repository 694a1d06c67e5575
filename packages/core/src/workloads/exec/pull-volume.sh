# Replaces a volume's content by what rsync fetches from another host, in passes. The ssh key there allows one path, so none is named here.
# Arguments: whether the volume may have data; host, port and user; for a single file, its name in the volume.
# Input: a line with the private key in Base64, a line with the host's key, and then one line for each step. Each pass prints "passed".
#   live SECONDS  a pass while the source is written. At SECONDS, by its own clock, the source has begun to flush its files
#   last          a pass in which no file may vanish
#   commit

set -e
. ./volume-draft.sh
for program in rsync ssh; do
  command -v "$program" >/dev/null || { echo "the node lacks $program" >&2; exit 1; }
done
begin_draft "$1"
mkdir "$draft/item"
read -r key
read -r host_key
(umask 077 && printf '%s' "$key" | base64 -d >"$draft/key")
printf 'source %s\n' "$host_key" >"$draft/known_hosts"
ssh="ssh -F /dev/null -p $3 -l $4 -i $draft/key -o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=15"
ssh="$ssh -o HostKeyAlias=source -o UserKnownHostsFile=$draft/known_hosts -o GlobalKnownHostsFile=/dev/null -o StrictHostKeyChecking=yes"
source=$2:.
target=$draft/item/$5
fetch() { rsync -rlHptogS --specials --numeric-ids --delete --info=progress2 --outbuf=N -e "$ssh" "$source" "$target" </dev/null; }
while read -r step since; do
  case $step in
    live)
      # 24: a file has vanished meanwhile.
      fetch || [ $? = 24 ]
      # A file that was written since the flush can change again and keep its time and size. A wrong time makes the next pass compare it.
      find "$draft/item" -type f -newermt "@$since" -exec touch -h -m -d @0 -- {} +
      ;;
    last) fetch ;;
    commit) commit_draft; exit 0 ;;
  esac
  # The commit then has little left to write.
  sync -f .
  printf '\npassed\n'
done
exit 1
