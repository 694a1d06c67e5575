/** A row for each host that a member provisions, or has lately (docs/internals/bundles.md). */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { Ending, Phase, ProvisioningEvent, ProvisioningStarted } from "./events.ts";

export interface ProvisioningRow extends Omit<typeof ProvisioningStarted.Type, "type" | "v" | "id"> {
  readonly by: string;
  /** Unix milliseconds: its start, and its last event. */
  readonly since: number;
  readonly at: number;
  readonly state: "running" | Ending;
  readonly phase: Phase;
  /** What is being done; after its end, why it has ended. */
  readonly text: string;
  readonly hint: string;
  /** Known once the host has joined. */
  readonly node: string | null;
}

/** Its member reports at least this often. After `silentMsMax` without a report, the login counts as lost. */
export const reportEveryMs = 30_000;
export const silentMsMax = 150_000;
/** An agent may wait long for an input, such as an RKE2 server. `aether bundle status` follows it further. */
const agentMsMax = 6 * 3_600_000;
const keptMs = 7 * 86_400_000;

export function dueOf({ state, phase, at }: ProvisioningRow): number {
  if (state !== "running") return at + keptMs;
  return at + (phase === "report" ? agentMsMax : silentMsMax);
}

export const provisionings: Table<ProvisioningRow, "state"> = {
  name: "provisioning",
  indexes: { state: ({ state }) => [state] },
  due: dueOf,
};

export function evolveProvisioning(
  row: ProvisioningRow | undefined,
  event: ProvisioningEvent,
  { actor, at }: EventContext,
): ProvisioningRow | undefined {
  if (event.type === "ProvisioningStarted") {
    const { address, port, user, role, fingerprint, member } = event;
    const progress = { state: "running", phase: "login", text: "", hint: "", node: null } as const;
    return { address, port, user, role, fingerprint, member, by: actor.name, since: at, at, ...progress };
  }
  if (row === undefined) throw new Error(`${event.type} of provisioning ${event.id}, which does not exist`);
  switch (event.type) {
    case "ProvisioningAdvanced":
      return { ...row, at, phase: event.phase, text: event.text, node: event.node };
    case "ProvisioningEnded":
      return { ...row, at, state: event.ending, text: event.why, hint: event.hint };
    case "ProvisioningForgotten":
      return undefined;
    default:
      throw foreignEvent("provisioning", event);
  }
}
