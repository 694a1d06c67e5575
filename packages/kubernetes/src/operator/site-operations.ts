/**
 * A BondModeFlipPlan and a ReplicationUpgrade request an operation that two people must approve.
 *
 * The operator never approves, and never quotes a digest, which would count as the first approval. Anybody who may write the object acts
 * as the namespace's person. So with that approval, one human could write the object, and then approve in their own name as the second.
 * Whoever reads the namespace's Secret could do the same with `aether`, so the access must be a program's, whose approval the members refuse.
 */
import { parseBytes } from "@aether/core/internal/kernel/text/parse-amount";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { FlipRequest } from "@aether/core/internal/sites/bond-flip/commands";
import { isRefused, type Aether } from "../aether/client.ts";
import { AetherError } from "../aether/connection.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption, ready, refusalText, stalled, working, type Outcome } from "../reconcile/outcome.ts";
import { findFlipInForce } from "./flip-in-force.ts";
import { failed, parseAmount, reconcileOperation, type Operation, type OperationObject } from "./operation.ts";
import { narrowUpgrade } from "./upgrade-in-force.ts";

export interface FlipSpec extends Pick<FlipRequest, "bond" | "to" | "nodes" | "primary" | "windows" | "udpPort"> {
  readonly confirmWithin?: string;
  readonly linkTimeout?: string;
  readonly reason?: string;
}

export interface UpgradeSpec {
  readonly copies: number;
  readonly volumes?: readonly string[];
  readonly nodes?: readonly string[];
  readonly bandwidth?: string;
  readonly maxLatency?: string;
}

/** Some gates, such as that of an audit sink, open and close without an event of the operation. */
const pollMs = 15_000;

export function reconcileFlip(pass: Pass<OperationObject<FlipSpec>>): Promise<Outcome | undefined> {
  const prepare = (aether: Aether) => {
    const { confirmWithin, linkTimeout, ...rest } = pass.object.spec;
    const body = {
      ...rest,
      ...(confirmWithin !== undefined && { confirmWithinMs: parseAmount("confirmWithin", confirmWithin, parseDurationMs, "1m") }),
      ...(linkTimeout !== undefined && { linkTimeoutMs: parseAmount("linkTimeout", linkTimeout, parseDurationMs, "8s") }),
    };
    return async (id: string) => {
      await requireProgramAccess(aether);
      const inForce = await findFlipInForce(aether, body).catch(failIfFinal);
      if (inForce !== undefined) throw new Interruption(inForce);
      return aether.bondFlips.start(id, { body }).catch(failIfFinal);
    };
  };
  return reconcileOperation(pass, { prepare, describe, showCommand: "aether site status" });
}

export function reconcileUpgrade(pass: Pass<OperationObject<UpgradeSpec>>): Promise<Outcome | undefined> {
  const prepare = (aether: Aether) => {
    const { copies, volumes, nodes, bandwidth, maxLatency } = pass.object.spec;
    const body = {
      copies,
      ...(volumes && { volumes }),
      ...(nodes && { to: nodes }),
      ...(bandwidth !== undefined && { bytesPerSecond: parseAmount("bandwidth", bandwidth, parseBytes, "50Mi") }),
      ...(maxLatency !== undefined && { maxLatencyMs: parseAmount("maxLatency", maxLatency, parseDurationMs, "50ms") }),
    };
    return async (id: string) => {
      await requireProgramAccess(aether);
      return aether.replicationUpgrades.start(id, { body: await narrowUpgrade(aether, body) }).catch(failIfFinal);
    };
  };
  return reconcileOperation(pass, { prepare, describe, showCommand: "aether volume list" });
}

/** Its own refusals are tried again, so the object goes on once the Secret is replaced. */
async function requireProgramAccess(aether: Aether): Promise<void> {
  const { name } = aether.access();
  const { operators } = await aether.operators.list().catch(failIfFinal);
  if (operators.some((each) => each.name === name && each.program === true)) return;
  throw new AetherError(
    "forbidden",
    `whoever reads this namespace's Secret could approve as ${name}`,
    `put a program's access file there: aether operator add NAME --program; then: aether operator revoke ${name}`,
  );
}

/** Aether records each refusal of a gate for the audit. Trying again would fill that record, and the spec cannot be corrected anyway. */
function failIfFinal(error: unknown): never {
  if (!isRefused(error, "forbidden", "invalid")) throw error;
  throw new Interruption(failed("Refused", refusalText(error)));
}

function describe(aether: Aether, operation: Operation): Outcome {
  const { id, state, title, digest, spec: plan, approvals = [], endedAt, blocker, targets } = operation;
  const approvedBy = approvals.map(({ by }) => by);
  const inPhase = (phase: string) => ({
    status: { phase, operation: id, title, digest, plan, approvedBy, clusterId: aether.access().clusterId },
  });
  if (state === "unapproved") {
    const next = `read the plan: aether operation show ${id}; then: aether operation approve ${id} ${digest}`;
    return working("Unapproved", `${blocker?.why ?? "it waits for approval"}; ${next}`, {
      ...inPhase("Unapproved"),
      again: pollMs,
    });
  }
  if (endedAt === null) {
    const steps = targets.flatMap(({ node, step, status }) => (step === null ? [] : `${node}: ${status || step}`));
    return working("Running", blocker?.why ?? steps.join("; "), { ...inPhase("Running"), again: pollMs });
  }
  if (state === "completed") return ready("Succeeded", title, inPhase("Succeeded"));
  const message = `the operation has ended as ${state}: ${operation.why}; see: aether operation show ${id}`;
  const phase = state === "cancelled" ? "Cancelled" : "Failed";
  return stalled(phase, message, inPhase(phase));
}
