import { agents } from "../../cluster/agent/state.ts";
import { compareVersions, versionOf } from "../../cluster/upgrade/versions.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { startOperation } from "../operation/wave-plan.ts";
import { UpgradeAgents } from "./commands.ts";
import { agentUpgrade } from "./kind.ts";

/** Each restarted agent opens a new session, and members accept only some hundred a second. An agent that had to wait would fail its trial. */
const restartsAtOnce = 100;

export function decideUpgradeAgents(world: World, { id, type: _type, nodes, ...spec }: typeof UpgradeAgents.Type): Decision {
  const missing = spec.bundles.find(({ digest }) => world.get(artifacts, digest) === undefined);
  if (missing !== undefined)
    return reject("not_found", `the bundle for ${missing.platform} is no artifact`, "aether cluster upgrade uploads it");
  const versionAt = (node: string): string => world.get(agents, node)?.row.report?.state.version ?? "0.0.0";
  const newer = spec.allowOlder ? undefined : nodes.find((node) => compareVersions(versionAt(node), spec.release) > 0);
  if (newer !== undefined) {
    const message = `${versionOf(spec.release)} is older than ${versionAt(newer)}, which the agent of ${newer} runs`;
    return reject("conflict", message, "add --back to go back to it");
  }
  const policy = { maxUnavailable: restartsAtOnce };
  return startOperation(world, agentUpgrade, id, { spec, targets: nodes.map((node) => ({ node })), policy });
}

export const agentUpgradeRules = [UpgradeAgents.decidedBy(decideUpgradeAgents)];
