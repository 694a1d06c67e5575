/** Members of 0.1.0 on machines: their folder of releases is written over the person's own ssh, and /opt/aether is replaced once. */
import { createReadStream } from "node:fs";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { firstRelease, firstReleaseId } from "@aether/core/internal/cluster/upgrade/versions";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { nothingSelected, parseSelection } from "@aether/node/internal/cluster/upgrade/folder";
import type { MemberView } from "../../base/members/members.ts";
import { onHosts, ownLogins } from "../../base/provider/hosts-access.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { bundleFor, type Route } from "./route.ts";

const preamble = embed(import.meta.url, "./first-release/preamble.sh");

const inspectScript = embed(import.meta.url, "./first-release/inspect.sh");

const stageScript = fillScript(embed(import.meta.url, "./first-release/stage.sh"), { first_release: firstReleaseId });

const activateScript = embed(import.meta.url, "./first-release/activate.sh");

export function overSsh(env: Shell["env"], user: string | undefined, { name, address }: MemberView): Route {
  const { host = "", port = 0 } = parseAddress(address ?? "") ?? {};
  const machine = { ...toHost({ address: host }, port), name, login: `${user}@${host}` };
  const run = async (script: string, args: readonly string[] = [], input?: string): Promise<string> => {
    const whole = `set -- ${args.map(quoted).join(" ")}\n${preamble}${script}`;
    if (user !== undefined)
      return onHosts(() =>
        ownLogins(env).run(machine, "upgrade", whole, input === undefined ? undefined : createReadStream(input)),
      );
    const hint = "name a user who is root there, or has sudo: aether cluster upgrade --login USER";
    throw new Failure(exit.rejected, `${name} runs ${firstReleaseId}, which can be upgraded only over ssh`, hint);
  };
  return {
    check: () => run(inspectScript).then(() => []),
    stage: async (bundles, report) => {
      const platform = /aarch64|arm64/.test(await run(inspectScript)) ? "linux-arm64" : "linux-x64";
      const { release, archive } = bundleFor(bundles, name, platform);
      const { file, sha256 } = await archive();
      report(`${name}: sending the bundle over ssh, and testing it`);
      await run(stageScript, [release.id, sha256, JSON.stringify(firstRelease(platform))], file);
    },
    activate: async (trial) => {
      await run(activateScript, [
        JSON.stringify({ ...nothingSelected, current: firstReleaseId, trial: { ...trial, supervisor: null } }),
      ]);
    },
    failure: async () => parseSelection(await run('cat "$releases/selected.json"')).failed?.why ?? null,
  };
}
