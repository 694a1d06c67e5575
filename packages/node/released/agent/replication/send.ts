import { existsSync } from "node:fs";
import type { Source as Writing } from "../../../src/agent/replication/mirror.ts";
import type { Records } from "../../../src/agent/replication/records.ts";
import { sendFiles } from "../../../src/agent/replication/send.ts";
import { markOf } from "../../../src/agent/runtime/disks/epoch-mark.ts";

export * from "../../../src/agent/replication/send.ts";

export interface Source extends Writing {
  readonly folder: string;
}

export async function sendCopy(records: Records, source: Source, signal: AbortSignal) {
  if (!existsSync(source.folder)) throw new Error("the volume's data is missing");
  await records.write("epoch", JSON.stringify(await markOf(source.folder)));
  return sendFiles(records, source.folder, source, signal);
}
