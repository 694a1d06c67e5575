/**
 * Waits until a node's new host takes restores and visitors. Its member is on duty first. Then its agent joins, its entrance starts, and
 * its tunnels open. The list of outages shows none of that, because the other entrances serve meanwhile.
 */
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { clientOf, type Api } from "../../base/context/api.ts";
import { readNode } from "../../base/members/row.ts";
import { orNull } from "../../base/placement/read.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { readEntrances } from "../../delivery/ingress/entrances.ts";
import type { Session } from "../../storage/backup/api.ts";

const waitMs = 180_000;

/** A failure only warns, because the replacement is done, and a second run would begin another. */
export async function awaitNewHost({ api, call, shell }: Session, node: string): Promise<void> {
  const progress = follow(shell);
  const wait = { what: `${node} serves`, withinMs: call.duration("timeout") ?? waitMs, everyMs: 500, hint: "" };
  try {
    await waitFor(
      { ...wait, inform: (text) => progress.inform(text) },
      async () => (await orNull(probe(api, node))) ?? { waiting: `waiting for ${node}` },
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    progress.printLine(`warning: ${printable(error.message)}; see: aether node show ${node}`);
  } finally {
    progress.end();
  }
}

async function probe(api: Api, node: string): Promise<Probed<null>> {
  const { configuration } = await clientOf(api).cluster.get();
  const { member, agent } = await readNode(api, node);
  if (member !== 0 && !memberRolesIn(configuration).agents) return { ready: null };
  if (agent?.contact !== "reachable" || agent.duty === "joining" || agent.revoked)
    return { waiting: `the agent of ${node} is joining` };
  if (networkSettingsIn(configuration)?.mode === "enforcing" && !(await isInNetwork(api, node)))
    return { waiting: `${node} is joining the private network` };
  const entrance = (await readEntrances(api)).entrances.find((each) => each.node === node);
  if (entrance !== undefined && entrance.state !== "serving") return { waiting: `the entrance ${node} is ${entrance.state}` };
  return { ready: null };
}

async function isInNetwork(api: Api, node: string): Promise<boolean> {
  const [shown] = (await clientOf(api).privateNetwork.status({ query: { node } })).nodes;
  if (shown?.peers == null) return shown?.state === "loopback";
  // One answer is enough, because another peer may be dead too.
  return shown.peers.length === 0 || shown.peers.some(({ roundTripMs }) => roundTripMs !== null);
}
