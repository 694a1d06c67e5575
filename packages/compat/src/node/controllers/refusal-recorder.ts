/** The recording of refusals as the loop that it was up to 0.2.0. */
import { randomUUID } from "node:crypto";
import * as current from "@aether/node/internal/cluster/controllers/refusal-recorder";
import type { RefusalLedger } from "@aether/node/internal/cluster/gateway/refusals";
import type { Fields, Log } from "@aether/node/internal/base/process/log";
import { poll } from "../polling.ts";

export * from "@aether/node/internal/cluster/controllers/refusal-recorder";

export interface RefusalRecorderOptions extends Pick<current.RefusalControllerParts, "node" | "gateway"> {
  readonly ledger: Omit<RefusalLedger, "onCounted">;
  /** Null while there is no cluster row to record them on. */
  readonly clusterName: () => string | null;
  readonly onLost: (why: string) => void;
}

export function startRefusalRecorder(o: RefusalRecorderOptions): () => void {
  const error = (_event: string, fields?: Fields): void => o.onLost(String(fields?.["why"]));
  const log: Log = { info: () => undefined, warn: () => undefined, error, with: () => log };
  const parts = { ...o, refusals: o.ledger as RefusalLedger, drawId: randomUUID, log };
  const look = async (): Promise<void> => {
    const cluster = o.clusterName();
    if (cluster !== null) await current.recordRefusals(parts, cluster);
  };
  const end = poll(current.recordMs, look, o.onLost);
  return () => void end();
}
