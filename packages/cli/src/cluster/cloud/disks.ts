/** The cloud disks as the commands see them that call the vendor themselves. */
import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Labels } from "@aether/cloud/internal/contract/provider";
import { cloudSeams, consistencyMs } from "../../base/provider/cloud-provider.ts";
import { attempt, toFailure } from "../../base/provider/provider-call.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** A vendor shows a disk on its deleted machine for some time. */
const deleteTries = 6;

/** The cluster's id of it, such as disk-3f9a01c2. */
export const diskIdOf = ({ labels, name }: VendorDisk): string => labels[labelKeys.disk] ?? name;

export const diskText = (disk: VendorDisk): string => printable(`disk ${diskIdOf(disk)} (${disk.sizeGiB} GiB in ${disk.zone})`);

/**
 * Boot disks have the cluster's labels too. Credentials that were made for a cluster without cloud disks may not list any. If disks are
 * expected, that is a failure: they would stay billed without a word, or an older backup would take their place.
 */
export async function listDisks({ disks }: CloudProvider, selector: Labels, areExpected = false): Promise<readonly VendorDisk[]> {
  const asked = disks === undefined ? { done: [] } : await attempt(disks.list(selector));
  if ("done" in asked) return asked.done.filter(({ labels }) => labelKeys.disk in labels);
  if (!areExpected && asked.error._tag === "Auth" && asked.error.kind === "forbidden") return [];
  throw toFailure(asked.error);
}

export async function deleteDisk({ disks }: CloudProvider, { ref }: VendorDisk, shell: Shell): Promise<void> {
  if (disks === undefined) return;
  for (let tries = 1; ; tries++) {
    const asked = await attempt(disks.delete(ref));
    if ("done" in asked) return;
    if (asked.error._tag !== "Conflict" || tries === deleteTries) throw toFailure(asked.error);
    await cloudSeams(shell).clock.sleep(consistencyMs, new AbortController().signal);
  }
}
