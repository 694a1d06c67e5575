/** `node stage.ts BUNDLE SIGNERS ROOT`: the launcher verifies a bundle and fills its store, below a folder that stands for a host. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runLauncher } from "@aether/node/internal/agent/bundles/launcher/run";
import { parseAllowedSigners } from "@aether/node/internal/host/allowed-signers";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";

const [bundle = "", list = "", root = ""] = process.argv.slice(2);
const signers = parseAllowedSigners(readFileSync(list, "utf8"));
if ("line" in signers) throw new Error(signers.message);
mkdirSync(join(root, "etc"), { recursive: true });
writeFileSync(join(root, "etc/os-release"), "ID=debian\nVERSION_CODENAME=bookworm\n");
const source = await openBundle(bundle);
const launcherVersion = source.index.requires.launcher;
const result = await runLauncher({ verb: "stage", launcherVersion, source, root, trust: { signers, threshold: 1 } });
await source.close();
if (result.outcome !== "staged") throw new Error(JSON.stringify(result));
