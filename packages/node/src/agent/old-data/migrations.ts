/**
 * Brings the data folder of any release to today's form, before the agent reads it (docs/internals/files.md).
 * The version is written last, and every step may run again. So an agent that is killed at any point only repeats the steps.
 * A step only adds what the previous release reads too, because an upgrade may return to it.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { versionFile, type AgentFolder } from "../folder.ts";
import type { AgentPorts } from "../ports.ts";
import { endOldKeepalived, endOldRelay } from "./old-relays-and-proxies.ts";
import { noteContainerEngines, recordImagesByTenant } from "./tasks.ts";

/** Only append. A folder's version is the number of steps that it has had. */
const steps: readonly ((folder: AgentFolder) => Promise<void>)[] = [
  noteContainerEngines,
  recordImagesByTenant,
  endOldRelay,
  endOldKeepalived,
];

/**
 * On trial the version is not written: the old release may return, and write its own forms again. The version of a later release is
 * lowered for the same reason. A failure, such as a full disk, does not keep the agent from its work; the next start tries again.
 */
export async function migrateFolder(folder: AgentFolder, log: AgentPorts["log"], isOnTrial: boolean): Promise<void> {
  const version = (await folder.read<number>(versionFile).catch(() => null)) ?? 0;
  if (version === steps.length) return;
  try {
    for (const step of steps.slice(version)) await step(folder);
    if (!isOnTrial) await folder.save(versionFile, steps.length);
  } catch (error) {
    log.warn("folder-not-migrated", { why: errorText(error), next: "the agent tries again at its next start" });
  }
}
