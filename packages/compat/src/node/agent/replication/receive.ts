import type { Epoch } from "@aether/core/internal/kernel/view";
import { receiveFiles } from "@aether/node/internal/agent/storage/replication/receive";
import type { Records } from "@aether/node/internal/agent/storage/replication/records";
import { claimEpoch } from "@aether/node/internal/agent/storage/drivers/epoch-mark";

export * from "@aether/node/internal/agent/storage/replication/receive";

export async function receiveCopy(records: Records, place: string): Promise<void> {
  const { generation, index } = JSON.parse((await records.read("epoch")).content.toString()) as Epoch;
  if (![generation, index].every(Number.isSafeInteger)) throw new Error("the sender has named no epoch");
  await claimEpoch(place, { generation, index });
  await receiveFiles(records, place);
}
