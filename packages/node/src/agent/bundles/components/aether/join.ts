/** Joining a cluster as an agent, by `aether agent join`, which writes and starts the agent's unit. */
import { join } from "node:path";
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { readIfThere } from "@aether/system/internal/durable-file";
import { systemFolder } from "../../../folder.ts";
import type { LauncherHost, Step } from "../../launcher/component.ts";
import { LauncherFault } from "../../launcher/events.ts";
import { runChecked } from "../../launcher/host.ts";
import { daemonFolder, installDaemon } from "./commands.ts";

/** A member's or an agent's installation by `aether cluster bootstrap` or `scale`. */
const isInstalledNode = async (host: LauncherHost): Promise<boolean> =>
  (await host.inspect("/etc/systemd/system/aetherd.service")) !== null ||
  (await host.inspect("/var/lib/aether/node.json")) !== null;

async function hasJoined({ root }: LauncherHost): Promise<boolean> {
  const stored = parseJson((await readIfThere(join(root, systemFolder, "agent.json"))) ?? "");
  return isRecord(stored) && isRecord(stored["content"]) && stored["content"]["ended"] === undefined;
}

export const isNode = async (host: LauncherHost): Promise<boolean> => (await isInstalledNode(host)) || hasJoined(host);

/** Without a token the host stays as it is: a role also works with no cluster. */
export async function planJoin(release: BundleFile, host: LauncherHost): Promise<readonly Step[]> {
  const { "join-token": token, "join-address": address, "node-name": name } = host.inputs;
  if (token === undefined || (await isInstalledNode(host))) return [];
  // A cut may have come between the join and the start of the unit.
  const isJoined = await hasJoined(host);
  if (isJoined && (await host.run(["systemctl", "is-active", "--quiet", "aether-agent.service"])).code === 0) return [];
  if (address === undefined && !isJoined)
    throw new LauncherFault("component", "there is a join-token and no join-address", "add --set join-address=MEMBER:8400");
  return [
    {
      text: isJoined ? "the agent is not running: start it" : `the host is no node: join the cluster at ${address}`,
      noWayBack: "the token is used; to leave the cluster: aether agent leave",
      async apply() {
        await installDaemon(release, host);
        const environment = { AETHER_JOIN: address ?? "", AETHER_NODE_NAME: name ?? "" };
        const words = [`${daemonFolder}/bin/aether`, "agent", "join", "--token", "-", "--timeout", "5m"] as const;
        await runChecked(host, words, { input: token, environment, timeoutMs: 900_000 });
      },
    },
  ];
}
