/** A VMVolumeMigration is one operation in Aether. Its id follows from the uid, so it is started once; its end is kept in the status. */
import { hash } from "node:crypto";
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { MoveRequest } from "@aether/core/internal/storage/migration/commands";
import { ifFound, isRefused, type Aether, type Answer } from "../aether/client.ts";
import type { Status } from "../kinds/resources.ts";
import type { KubeObject } from "../kube/objects.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, outcomeOfRefusal, ready, stalled, working, type Outcome } from "../reconcile/outcome.ts";
import { topic } from "../reconcile/topics.ts";

interface MigrationSpec extends Pick<MoveRequest, "volume" | "storage" | "cold"> {
  readonly node?: string;
  readonly bandwidth?: string;
  readonly keepSource?: string;
}

export type VolumeMigration = KubeObject<MigrationSpec, Status & { readonly phase?: string }>;

/** A tenant gets no events about operations. */
const pollMs = 1_000;

export async function reconcileMigration(pass: Pass<VolumeMigration>): Promise<Outcome | undefined> {
  const { metadata, spec, status: { phase = "Pending" } = {} } = pass.object;
  if (phase !== "Pending" && phase !== "Running") return pass.isDeleted ? pass.removeFinalizer() : undefined;
  const aether = pass.connect();
  const id = hash("sha256", metadata.uid).slice(0, 8);
  pass.watch(topic.thing(id));
  let operation = await ifFound(aether.operations.get(id));
  if (pass.isDeleted) {
    // After the switch it cannot be called off, and ends by itself.
    if (operation?.endedAt === null)
      await aether.operations.cancel(id).catch((error: unknown) => {
        if (!isRefused(error, "illegal_transition", "conflict", "not_found")) throw error;
      });
    return pass.removeFinalizer();
  }
  if (operation === undefined && phase === "Running")
    return stalled("Forgotten", `Aether has no operation ${id} any more; see: aether volume show ${spec.volume}`, {
      status: { phase: "Failed" },
    });
  if (operation === undefined) {
    const body = toRequest(spec);
    await pass.addFinalizer();
    try {
      await aether.volumeMigrations.start(id, { body });
    } catch (error) {
      const refusal = outcomeOfRefusal(error);
      throw refusal === undefined ? error : new Interruption({ ...refusal, status: { phase } });
    }
    operation = await aether.operations.get(id);
  }
  return describe(aether, operation);
}

function toRequest({ volume, node, storage, cold, bandwidth, keepSource }: MigrationSpec): MoveRequest {
  const parse = (key: string, text: string, read: (text: string) => number, example: string): number => {
    if (Number.isFinite(read(text))) return Math.round(read(text));
    throw new Interruption(
      stalled("InvalidSpec", `spec.${key} cannot be read; for example: ${example}`, { status: { phase: "Failed" } }),
    );
  };
  return {
    volume,
    ...(node !== undefined && { to: node }),
    ...(storage && { storage }),
    ...(cold !== undefined && { cold }),
    ...(bandwidth !== undefined && { bytesPerSecond: parse("bandwidth", bandwidth, parseBytes, "100Mi") }),
    ...(keepSource !== undefined && { keepMs: parse("keepSource", keepSource, parseDurationMs, "72h") }),
  };
}

async function describe(aether: Aether, operation: Answer<"operations", "get">): Promise<Outcome> {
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
