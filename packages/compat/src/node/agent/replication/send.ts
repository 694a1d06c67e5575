import { existsSync } from "node:fs";
import type { Source as Writing } from "@aether/node/internal/agent/storage/replication/mirror";
import type { Records } from "@aether/node/internal/agent/storage/replication/records";
import { sendFiles } from "@aether/node/internal/agent/storage/replication/send";
import { readNewestMark } from "@aether/node/internal/agent/storage/drivers/epoch-mark";

export * from "@aether/node/internal/agent/storage/replication/send";

export interface Source extends Writing {
  readonly folder: string;
}

export async function sendCopy(records: Records, source: Source, signal: AbortSignal) {
  if (!existsSync(source.folder)) throw new Error("the volume's data is missing");
  await records.write("epoch", JSON.stringify(await readNewestMark(source.folder)));
  return sendFiles(records, source.folder, source, signal);
}
