/** A helper that outlives the agent, as the workloads do, and loads the table again when a firewall has flushed it. */
import type { ProxyFolder } from "../../delivery/ingress/proxy-folder.ts";
import { signalGroup } from "../runtime/processes.ts";

/**
 * `create` fails if the table exists, and takes the whole transaction with it. So the keeper never overwrites newer rules that the agent
 * has loaded meanwhile.
 *
 * Once its run folder or the agent's data folder is gone, nobody can find the keeper to end it. So it ends its own process group then.
 */
const script = `table=$1
rules=$2
dataDir=$3
shift 3
while sleep 5; do [ -e "$rules" ] && [ -d "$dataDir" ] || kill -KILL 0; done &
"$@" monitor destroy tables | while read -r event; do
  case $event in *"$table"*) ;; *) continue ;; esac
  "$@" "list chain $table prerouting" >/dev/null 2>&1 && continue
  { echo "create table $table"; cat "$rules"; } | "$@" --file - 2>/dev/null
done
kill -KILL 0
`;

/** Does nothing while a keeper runs, also one of an earlier agent. `nft` is the command that runs nft. */
export function startKeeper(folder: ProxyFolder, table: string, rulesFile: string, nft: readonly string[]): void {
  if (folder.runs("proxy")) return;
  // The pipeline outlives a shell that was killed. Nobody would end it later, and it would bring a removed table back.
  signalGroup(folder.leaderOf("proxy"), "SIGKILL");
  folder.spawn("proxy", script, [table, rulesFile, folder.dataDir, ...nft]);
}

export const stopKeeper = (folder: ProxyFolder): Promise<void> => folder.end("proxy", 0);
