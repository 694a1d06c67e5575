/** Sorts what a member keeps by its kind (docs/internals/files.md). What is not known here still counts, as "other". */
import { join } from "node:path";
import type { World } from "@aether/core/internal/kernel/world";
import type { ContentKind } from "@aether/core/internal/monitoring/disk-contents/protocol";
import { isBlobTag } from "@aether/core/internal/workloads/artifact/names";
import { artifacts, isInUse } from "@aether/core/internal/workloads/artifact/state";
import { listFolder } from "@aether/system/internal/durable-file";
import type { Content, Listing } from "../../agent/monitoring/disk-contents/disk-meter.ts";
import type { ArtifactService } from "../../workloads/artifacts/service.ts";

const folderKinds = new Map<string, ContentKind>([
  ["log", "history"],
  ["state", "history"],
  ["snap", "history"],
  ["past", "history"],
  ["telemetry", "telemetry"],
  ["releases", "releases"],
]);
const retiredName = /^retired-|-damaged$|\.aside-(?:\w+-)?\d+$/;

export async function listMemberContents({ parts, folder }: Pick<ArtifactService, "parts" | "folder">): Promise<Listing> {
  const repository = parts.backups().dir;
  const contents: Content[] = [];
  for (const name of await listFolder(parts.dataDir)) {
    const path = join(parts.dataDir, name);
    if (path === repository || path === folder.path) continue;
    contents.push(
      retiredName.test(name) ? { kind: "retired", name: path, path } : { kind: folderKinds.get(name) ?? "other", path },
    );
  }
  contents.push({ kind: "backups", path: repository });
  for (const name of await listFolder(folder.path))
    if (name.includes(".")) contents.push({ kind: "transfers", path: join(folder.path, name) });
  for (const digest of await folder.held())
    contents.push({
      kind: classifyArtifact(parts.store.world, digest),
      path: folder.path,
      bytes: (await folder.sizeOf(digest)) ?? 0,
    });
  return { contents, faults: [] };
}

function classifyArtifact(world: World, digest: string): ContentKind {
  const row = world.get(artifacts, digest)?.row;
  if (isInUse(world, digest) || row?.tags.some(isBlobTag) === true) return "artifacts";
  return row === undefined ? "old-builds" : "unused-artifacts";
}
