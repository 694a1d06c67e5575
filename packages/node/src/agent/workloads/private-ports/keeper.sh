# Loads a table of nftables again whenever it is destroyed. Arguments: the table, the file of its rules, the agent's data folder, and nft's
# command.

table=$1
rules=$2
dataDir=$3
shift 3
# Once its run folder or the agent's data folder is gone, nobody can find the keeper to end it. So it ends its own process group then.
while sleep 5; do [ -e "$rules" ] && [ -d "$dataDir" ] || kill -KILL 0; done &
"$@" monitor destroy tables | while read -r event; do
  case $event in *"$table"*) ;; *) continue ;; esac
  "$@" "list chain $table prerouting" >/dev/null 2>&1 && continue
  # `create` fails if the table exists, and takes the whole transaction with it. So the keeper never overwrites newer rules that the agent
  # has loaded meanwhile.
  { echo "create table $table"; cat "$rules"; } | "$@" --file - 2>/dev/null
done
kill -KILL 0
