/** This computer as a management host. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { managementPaths, type ManagementHost } from "@aether/core/internal/bundles/claim/management-host";
import { claimLimits } from "@aether/node/internal/bundles/claim/listener";
import { exit, Failure } from "../../base/terminal/failure.ts";

export async function readManagementHost(): Promise<ManagementHost> {
  if (!existsSync(managementPaths.record))
    throw new Failure(
      exit.notFound,
      "this is no management host",
      "run it on the host that a management role bundle has installed",
    );
  if (process.geteuid?.() !== 0) throw new Failure(exit.rejected, "only root may see the claim code", "run it with sudo");
  return JSON.parse(await readFile(managementPaths.record, "utf8")) as ManagementHost;
}

export const bannerText = ({ cluster, address }: ManagementHost, code: string): string => `
Aether: cluster ${cluster} waits for its first operator. On your computer:

  aether cluster claim ${address}

  code: ${code}   (for ${claimLimits.lifeMs / 60_000} minutes)

`;
