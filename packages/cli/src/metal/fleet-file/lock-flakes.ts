/** Resolves the flakes of host deployments once, here, so that every node builds the same system however long the rollout takes. */
import { stripVTControlCharacters } from "node:util";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { FleetSpec } from "@aether/core/internal/metal/fleet-file/kinds";
import { isFlakeLocked, lockFlakeWords, unlockedFlakeHint } from "@aether/core/internal/metal/objects/flake";
import { runTool } from "@aether/node/internal/agent/workloads/runtime/tool";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** A flake that cannot be resolved stays as it is written, with a warning: only a rollout needs it locked. */
export async function lockFlakes(objects: FleetSpec, shell: Pick<Shell, "err">): Promise<FleetSpec> {
  const deployments = { ...objects.hostDeployments };
  const locks = new Map<string, Promise<string>>();
  for (const [name, deployment] of Object.entries(deployments)) {
    const { system } = deployment;
    if (system.driver !== "nixos" || system.flake === undefined || isFlakeLocked(system.flake)) continue;
    const lock = locks.get(system.flake) ?? lockFlake(system.flake);
    locks.set(system.flake, lock);
    try {
      deployments[name] = { ...deployment, system: { ...system, flake: await lock } };
    } catch (error) {
      const why = `the flake of ${name} is not resolved (${errorText(error)}), so it cannot be rolled out`;
      shell.err(`warning: ${printable(stripVTControlCharacters(why))}; ${unlockedFlakeHint}\n`);
    }
  }
  return locks.size === 0 ? objects : { ...objects, hostDeployments: deployments };
}

async function lockFlake(flake: string): Promise<string> {
  const metadata = parseJson(await runTool("nix", lockFlakeWords(flake)));
  const url = isRecord(metadata) ? metadata["url"] : undefined;
  // A working tree with changes has the hash of files that no node can fetch.
  if (typeof url !== "string" || !isFlakeLocked(url) || (url.startsWith("git+") && !/[?&]rev=/.test(url)))
    throw new Error("it has changes that are not committed");
  return url;
}
