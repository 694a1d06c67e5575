/** A git server on the operator's computer, which ends with the lab. */
import { join } from "node:path";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { registryAddress } from "./registry.ts";

export const gitToken = "t0ken";

/** Serves the repositories in the lab's folder to the user `git`, and writes `ca.pem` there. Resolves with the URL of that folder. */
export async function serveRepositories(lab: HostsLab): Promise<string> {
  const server = [process.execPath, join(import.meta.dirname, "git-remote.ts"), lab.folder, registryAddress, gitToken];
  const url = await lab.sh(`setsid --fork ${server.map(quoted).join(" ")} </dev/null 2>&1 | head -n 1`);
  return url.trim();
}
