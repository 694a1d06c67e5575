/**
 * The commands `aether` and `aetherd` follow the bundle: each release has a folder, and two small scripts choose one. The node's daemon does
 * not follow it, because `aether cluster upgrade` decides what a node runs. It gets a copy in /opt/aether, once.
 */
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { LauncherHost, Step } from "../../launcher/component.ts";
import { runChecked } from "../../launcher/host.ts";
import { planFile } from "../../launcher/steps.ts";

export const commandPath = "/usr/local/bin/aether";
export const daemonFolder = "/opt/aether";
const releasesFolder = "/opt/aether-commands";
const copyMs = 900_000;

const folderOf = ({ digest }: BundleFile): string => `${releasesFolder}/${digest.slice(7, 19)}`;

export async function planCommands(release: BundleFile, previous: BundleFile | undefined, host: LauncherHost): Promise<Step[]> {
  const folder = folderOf(release);
  const steps: Step[] = [];
  if ((await host.run(["sh", "-c", checkScript, "sh", folder], { timeoutMs: copyMs })).code !== 0)
    steps.push({
      text: `${folder} is missing or changed: unpack Aether there`,
      async apply(change) {
        const words = [folder, await change.stage(release), folderOf(previous ?? release)];
        await runChecked(host, ["sh", "-s", ...words], { input: unpackScript, timeoutMs: copyMs });
      },
    });
  for (const name of ["aether", "aetherd"])
    steps.push(
      ...(await planFile(host, `/usr/local/bin/${name}`, `#!/bin/sh\nexec ${folder}/bin/${name} "$@"\n`, { mode: 0o755 })),
    );
  return steps;
}

/** One that is there stays, as for a cluster on one's own machines. */
export const installDaemon = (release: BundleFile, host: LauncherHost): Promise<string> =>
  runChecked(host, ["sh", "-s", folderOf(release), daemonFolder], { input: copyScript, timeoutMs: copyMs });

const checkScript = 'cd "$1" && [ -x bin/node ] && [ -x bin/aether ] && sha256sum --check --status SHA256SUMS';

const unpackScript = fillScript(embed(import.meta.url, "./unpack-release.sh"), { releases: releasesFolder });

const copyScript = embed(import.meta.url, "./copy-release.sh");
