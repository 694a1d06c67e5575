/** Other roles' bundles, as the files of a depot's folder. Blobs that they share with each other, or with this role, are stored once. */
import { join, relative } from "node:path";
import { depotLimits } from "@aether/core/internal/bundles/catalogue/names";
import { listBlobs } from "@aether/core/internal/bundles/format/role-index";
import type { DepotSettings } from "@aether/core/internal/bundles/components/depot";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import { listTree } from "@aether/system/internal/list-tree";
import { usage } from "../../base/terminal/failure.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";

export const gatherDepot: Gatherer = async ({ depot }, context): Promise<DepotSettings | undefined> => {
  if (depot === undefined) return undefined;
  const bundles = [];
  for (const name of depot.bundles) {
    const path = context.locate(name);
    bundles.push(
      await unpack(name.endsWith(".role") ? path : await context.buildRole(path), context).catch((error: unknown) => {
        throw error instanceof BadBundle ? usage(`depot: ${error.message}`, `check ${name}`) : error;
      }),
    );
  }
  for (const entry of await listTree(context.scratch)) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) await context.addFile(relative(context.scratch, path), { path });
  }
  // The catalogue takes the versions of a role in their order.
  return { bundles: bundles.toSorted((a, b) => a.sequence - b.sequence) };
};

async function unpack(archive: string, context: GatherContext): Promise<DepotSettings["bundles"][number]> {
  const source = await openBundle(archive);
  try {
    // Or it would show only at the end of the management host's installation.
    if (listBlobs(source.index).length > depotLimits.blobs || source.indexBytes.length > depotLimits.indexBytes)
      throw usage(
        `depot: ${source.index.role} has more than ${depotLimits.blobs} blobs, or an index of more than ${depotLimits.indexBytes >> 10} KiB`,
        "pack its small files as an archive or a package",
      );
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
