import type { Epoch } from "@aether/core/kernel/view";
import { receiveFiles } from "../../../src/agent/replication/receive.ts";
import type { Records } from "../../../src/agent/replication/records.ts";
import { claimEpoch } from "../../../src/agent/runtime/disks/epoch-mark.ts";

export * from "../../../src/agent/replication/receive.ts";

export async function receiveCopy(records: Records, place: string): Promise<void> {
  const { generation, index } = JSON.parse((await records.read("epoch")).content.toString()) as Epoch;
  if (![generation, index].every(Number.isSafeInteger)) throw new Error("the sender has named no epoch");
  await claimEpoch(place, { generation, index });
  await receiveFiles(records, place);
}
