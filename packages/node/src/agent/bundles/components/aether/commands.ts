/**
 * The commands `aether` and `aetherd` follow the bundle: each release has a folder, and two small scripts choose one. The node's daemon does
 * not follow it, because `aether cluster upgrade` decides what a node runs. It gets a copy in /opt/aether, once.
 */
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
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

/** Keeps the previous release, for the way back. */
const unpackScript = `set -eu
umask 022
rm -rf "$1.new"
mkdir -p "$1.new"
cd "$1.new"
tar -xzf "$2" --strip-components=1 --no-same-owner
find . -type f ! -name SHA256SUMS -exec sha256sum {} + >SHA256SUMS
sync -f .
for old in ${releasesFolder}/*; do [ "$old" = "$1.new" ] || { [ "$old" = "$3" ] && [ "$3" != "$1" ]; } || rm -rf "$old"; done
mv -T "$1.new" "$1"
`;

const copyScript = `set -eu
[ ! -x "$2/bin/node" ] || exit 0
rm -rf "$2.new"
cp -a --reflink=auto "$1" "$2.new"
sync -f "$2.new"
mv -T "$2.new" "$2"
`;
