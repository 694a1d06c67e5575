/** Other roles' bundles, as the files of a depot's folder. Blobs that they share with each other, or with this role, are stored once. */
import { readdir } from "node:fs/promises";
import { join, relative } from "node:path";
import type { DepotSettings } from "@aether/core/internal/bundles/components/depot";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import { usage } from "../../base/terminal/failure.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";

export const gatherDepot: Gatherer = async ({ depot, aether }, context): Promise<DepotSettings | undefined> => {
  if (depot === undefined) return undefined;
  if (aether?.mode !== "management") throw usage("depot needs a cluster to hold it", "add: aether: { mode: management }");
  const bundles = [];
  for (const name of depot.bundles) {
    const path = context.locate(name);
    bundles.push(
      await unpack(name.endsWith(".role") ? path : await context.buildRole(path), context).catch((error: unknown) => {
        throw error instanceof BadBundle ? usage(`depot: ${error.message}`, `check ${name}`) : error;
      }),
    );
  }
  for (const entry of await readdir(context.scratch, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) await context.addFile(relative(context.scratch, path), { path });
  }
  // The catalogue takes the versions of a role in their order.
  return { bundles: bundles.toSorted((a, b) => a.sequence - b.sequence) };
};

async function unpack(archive: string, context: GatherContext): Promise<DepotSettings["bundles"][number]> {
  const source = await openBundle(archive);
  try {
    await writeToFolder(context.scratch, source);
  } finally {
    await source.close();
  }
  const { role, version, sequence } = source.index;
  if (source.signatures.length === 0)
    context.warn(
      `${role} ${version} is not signed, so the cluster will refuse it: build with --key, or name a signed .role file`,
    );
  return { role, version, sequence };
}
