/** On the local provider a member's daemon stands for its machine, so the agent of that node ends when the daemon has died. */
import { isAlive } from "@aether/system/internal/process-table";
import { readRecord, type InstanceRecord } from "./registry.ts";

export const memberRegistryVariable = "AETHER_LOCAL_MEMBERS";

const pollMs = 1_000;
const pollsMin = 2;

/** Whether the member's process ended unasked. Restarts and upgrades keep the process, and the provider records a stop before it happens. */
export const hasDied = async (registryDir: string, name: string): Promise<boolean> => isDead(await readRecord(registryDir, name));

const isDead = (record: InstanceRecord | null): boolean =>
  record?.power === "on" && record.process !== null && !isAlive(record.process);

const onOwnTimer = (periodMs: number, run: () => void): unknown => setInterval(run, periodMs).unref();

/** Calls `onDead` at every poll once the member has been dead for `pollsMin` polls in a row. `every` repeats the poll. */
export function watchMember(registryDir: string, name: string, onDead: () => void, every = onOwnTimer): void {
  let polls: number = 0;
  let record: InstanceRecord | null = null;
  const poll = async (): Promise<void> => {
    // The record names another process only after this one has ended.
    if (!record?.process || !isAlive(record.process)) record = await readRecord(registryDir, name).catch(() => null);
    polls = isDead(record) ? polls + 1 : 0;
    if (polls >= pollsMin) onDead();
  };
  every(pollMs, () => void poll());
}
