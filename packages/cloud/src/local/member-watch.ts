/** On the local provider a member's daemon stands for its machine, so the agent of that node ends when the daemon has died. */
import { isAlive } from "./process-table.ts";
import { readRecord } from "./registry.ts";

export const memberRegistryVariable = "AETHER_LOCAL_MEMBERS";

const [lookMs, looksMin] = [500, 3];

/** Restarts and upgrades keep the process, and a stop by the provider is recorded before it happens. */
export async function hasDied(registryDir: string, name: string): Promise<boolean> {
  const record = await readRecord(registryDir, name);
  return record?.power === "on" && record.process !== null && !isAlive(record.process);
}

/** Calls back for as long as it stays dead. */
export function watchMember(registryDir: string, name: string, onDead: () => void): void {
  let looks = 0;
  const look = async (): Promise<void> => {
    looks = (await hasDied(registryDir, name).catch(() => false)) ? looks + 1 : 0;
    if (looks >= looksMin) onDead();
  };
  setInterval(() => void look(), lookMs).unref();
}
