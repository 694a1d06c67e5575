/** Sorts what an agent keeps by its kind (docs/internals/files.md). What is not known here still counts, as "other". */
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { ContentKind } from "@aether/core/internal/monitoring/disk-contents/protocol";
import { listFolder } from "@aether/system/internal/durable-file";
import type { StoragePools } from "../../storage/pools/storage-pools.ts";
import { dockerImages } from "../../workloads/runtime/container/docker/images.ts";
import { podmanImages } from "../../workloads/runtime/container/podman-images.ts";
import { DiskMeter, type Content, type Listing } from "./disk-meter.ts";
import { hasDisk } from "../../storage/drivers/limited-folder.ts";

const folderKinds = new Map<string, ContentKind>([
  ["logs", "removed-logs"],
  ["artifacts", "artifact-cache"],
  ["restic-cache", "backup-cache"],
  ["backup-copies", "transfers"],
  ["volume-migrations", "transfers"],
  ["releases", "releases"],
]);

export const openAgentMeter = (dataDir: string, pools: StoragePools): DiskMeter =>
  new DiskMeter(() => listContents(dataDir, pools));

async function listContents(dataDir: string, pools: StoragePools): Promise<Listing> {
  const names = await listFolder(dataDir);
  const contents = names
    .filter((name) => name !== "tasks" && name !== "volumes")
    .map((name): Content => ({ kind: folderKinds.get(name) ?? "other", path: join(dataDir, name) }));
  for (const placement of await listFolder(join(dataDir, "tasks")))
    contents.push({ kind: "instances", name: placement.replace(/\..*/, ""), path: join(dataDir, "tasks", placement) });
  const pooled = pools.contents;
  const faults = [...pooled.faults];
  for (const root of [join(dataDir, "volumes"), ...pools.volumeRoots]) {
    try {
      // The folder of a volume with a disk only shows what is in that.
      const entries = (await listFolder(root)).filter((name) => !hasDisk(join(root, name)));
      for (const name of entries) contents.push(classifyVolumeFolder(root, name));
    } catch (error) {
      faults.push(`its volumes in ${root} were not measured: ${errorText(error)}`);
    }
  }
  // The agent asks no engine that it has not used.
  for (const store of [podmanImages, dockerImages].filter(({ folder }) => names.includes(folder))) {
    try {
      contents.push({ kind: "images", ...(await store.measure()) });
    } catch (error) {
      faults.push(`its container images were not measured: ${errorText(error)}`);
    }
  }
  return { contents, disks: pooled.disks, faults };
}

/** A volume's folder has companions, named ID@PURPOSE. */
function classifyVolumeFolder(parent: string, folder: string): Content {
  const path = join(parent, folder);
  const [name = "", purpose = ""] = folder.split("@");
  if (purpose.startsWith("aside-")) return { kind: "aside", name: path, path };
  if (purpose === "snapshots" || purpose === "replica") return { kind: purpose, name, path };
  if (["scratch", "trash", "restored", "changes"].includes(purpose)) return { kind: "transfers", path };
  return purpose === "" || purpose === "disk" ? { kind: "volume", name, path } : { kind: "other", path };
}
