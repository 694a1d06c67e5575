/** A host's `data_disk`: an empty disk that is formatted and mounted for the node's data before the node is installed. */
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { Logins } from "./logins.ts";

const source = embed(import.meta.url, "./scripts/data-disk.sh");
/** mkfs.xfs discards the whole disk. */
const prepareMs = 1_800_000;

type Runner = Pick<Logins, "run">;

/** Changes nothing. Rejects for a disk that must not be formatted. */
export async function inspectDataDisk(logins: Runner, host: Host, disk: string): Promise<"empty" | "prepared"> {
  const printed = await logins.run(host, "check the data disk", fillScript(source, { disk, mode: "check" }));
  return /^prepared$/m.test(printed) ? "prepared" : "empty";
}

/** It checks the disk again, and can be repeated. */
export async function prepareDataDisk(logins: Runner, host: Host, disk: string): Promise<void> {
  await logins.run(host, "prepare the data disk", fillScript(source, { disk, mode: "prepare" }), undefined, prepareMs);
}
