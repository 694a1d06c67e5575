/** What turns a release archive into a whole installation: the command `aether`, and a way to start both commands by name. */
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";
import type { BundleParts } from "./bundle-files.ts";

const startCommandSource = embed(import.meta.url, "./start-command.sh");

/** To add to `bundleFiles`. They are taken from beside the daemon, where the build puts them. */
export function commandFiles({ daemon }: Pick<BundleParts, "daemon">): readonly ArchiveFile[] {
  const folder = dirname(daemon);
  const parts = readdirSync(join(folder, "parts")).flatMap((name) => (name.endsWith(".js") ? [`parts/${name}`] : []));
  return [
    ...["aether.js", "aether-installer.js", ...parts].map((name) => ({
      name: `aether/${name}`,
      from: join(folder, name),
      executable: false,
    })),
    ...["aether", "aetherd"].map((name) => ({ name: `aether/bin/${name}`, from: Buffer.from(wrapper(name)), executable: true })),
  ];
}

const wrapper = (name: string): string =>
  fillScript(startCommandSource, { aether_command: name, node_library: nodeLibraryScript });
