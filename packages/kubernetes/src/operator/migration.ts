/** A VMVolumeMigration is one operation in Aether. */
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { MoveRequest } from "@aether/core/internal/migration/volume/commands";
import { ifFound, type Aether } from "../aether/client.ts";
import type { Pass } from "../reconcile/controller.ts";
import { ready, stalled, working, type Outcome } from "../reconcile/outcome.ts";
import { parseAmount, reconcileOperation, type Operation, type OperationObject } from "./operation.ts";

interface MigrationSpec extends Pick<MoveRequest, "volume" | "storage" | "cold"> {
  readonly node?: string;
  readonly bandwidth?: string;
  readonly keepSource?: string;
}

export type VolumeMigration = OperationObject<MigrationSpec>;

/** A tenant gets no events about operations. */
const pollMs = 1_000;

export function reconcileMigration(pass: Pass<VolumeMigration>): Promise<Outcome | undefined> {
  const { spec } = pass.object;
  const prepare = (aether: Aether) => {
    const body = toRequest(spec);
    return (id: string) => aether.volumeMigrations.start(id, { body });
  };
  return reconcileOperation(pass, { prepare, describe, showCommand: `aether volume show ${spec.volume}` });
}

function toRequest({ volume, node, storage, cold, bandwidth, keepSource }: MigrationSpec): MoveRequest {
  return {
    volume,
    ...(node !== undefined && { to: node }),
    ...(storage && { storage }),
    ...(cold !== undefined && { cold }),
    ...(bandwidth !== undefined && { bytesPerSecond: parseAmount("bandwidth", bandwidth, parseBytes, "100Mi") }),
    ...(keepSource !== undefined && { keepMs: parseAmount("keepSource", keepSource, parseDurationMs, "72h") }),
  };
}

async function describe(aether: Aether, operation: Operation): Promise<Outcome> {
  const { id, state, endedAt, blocker, targets } = operation;
  const [target] = targets;
  // A running machine takes its volumes along by a live migration.
  const move = (await ifFound(aether.volumeMigrations.get(id))) ?? (await ifFound(aether.migrations.get(id)));
  const fields = {
    operation: id,
    step: target?.step ?? undefined,
    from: move?.from,
    to: move?.to,
    checksum: move?.digest ?? undefined,
  };
  const inPhase = (phase: string) => ({ status: { ...fields, phase } });
  if (endedAt === null)
    return working("Migrating", blocker?.why ?? target?.status ?? "", { ...inPhase("Running"), again: pollMs });
  if (state === "completed" && target?.state === "done")
    return ready("Succeeded", `the volume is on ${move?.to}`, inPhase("Succeeded"));
  const why = [move?.why, target?.why, operation.why].find((text) => (text ?? "") !== "") ?? `the operation is ${state}`;
  const phase = state === "cancelled" ? "Cancelled" : "Failed";
  return stalled(phase, `${why}; see: aether operation show ${id}`, inPhase(phase));
}
