/** A helper that outlives the agent, as the workloads do, and loads the table again when a firewall has flushed it. */
import type { ProxyFolder } from "../../delivery/ingress/proxy-folder.ts";
import { signalGroup } from "../runtime/processes.ts";

/**
 * `create` fails if the table exists, and takes the whole transaction with it. So the keeper never overwrites newer rules that the agent
 * has loaded meanwhile.
 */
const script = `table=$1
rules=$2
shift 2
"$@" monitor destroy tables | while read -r event; do
  case $event in *"$table"*) ;; *) continue ;; esac
  "$@" "list chain $table prerouting" >/dev/null 2>&1 && continue
  { echo "create table $table"; cat "$rules"; } | "$@" --file - 2>/dev/null
done
`;

/** Does nothing while a keeper runs, also one of an earlier agent. `nft` is the command that runs nft. */
export function startKeeper(folder: ProxyFolder, table: string, rulesFile: string, nft: readonly string[]): void {
  if (folder.runs("proxy")) return;
  // The pipeline outlives a shell that was killed. Nobody would end it later, and it would bring a removed table back.
  signalGroup(folder.leaderOf("proxy"), "SIGKILL");
  folder.spawn("proxy", script, [table, rulesFile, ...nft]);
}

export const stopKeeper = (folder: ProxyFolder): Promise<void> => folder.end("proxy", 0);
