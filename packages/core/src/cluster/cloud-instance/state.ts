/** The machine of a node in a cloud: what was wanted of the vendor and what was seen. The id is the node's name. */
import type { EventContext } from "../../kernel/event.ts";
import type { Provider } from "../../kernel/grammar.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { AgentJoin, InstanceAdopted, CloudInstanceEvent, InstanceWanted, ProgramOffer } from "./events.ts";
import { mayLive, stateAfter, type CloudInstanceState } from "./transitions.ts";

/** A place that had no room. */
export interface Tried {
  readonly zone: string;
  readonly size: string;
  /** The cloud's own error code. */
  readonly code: string;
}

export interface CloudInstanceFault {
  readonly tag: string;
  readonly code: string;
  readonly requestId: string;
  readonly message: string;
  /** The index and the time of the entry that recorded it. */
  readonly index: number;
  readonly at: number;
}

export interface CloudInstanceRow {
  readonly node: string;
  readonly provider: Provider;
  /** The number of the newest attempt. It must only grow, so the row stays when the machine is gone. */
  readonly attempt: number;
  /** The zone that was asked for, which may be the whole region. Once the machine is described, the vendor's word for where it is. */
  readonly zone: string;
  readonly size: string;
  /** Whether the vendor may take the machine away. Absent until the machine is described. */
  readonly spot?: boolean;
  readonly state: CloudInstanceState;
  /** The machine's id at the cloud; null until the cloud has given one. */
  readonly id: string | null;
  readonly address: string | null;
  /** Digest of what was asked for; "" for one that bootstrap made. */
  readonly spec: string;
  /** Why the machine was wanted, or why it is stopped, removed or gone. */
  readonly why: string;
  /** When it came into this state, Unix milliseconds. */
  readonly since: number;
  /** The places that had no room, at most {@link triedMax}. It is emptied when one has room, or when a new round over them begins. */
  readonly tried: readonly Tried[];
  /** How many attempts in succession have ended without the node joining. */
  readonly fruitless: number;
  /** Why the vendor made none; null once another attempt is wanted. */
  readonly fault: CloudInstanceFault | null;
  /** It needs an operator: nothing is tried until one says so. */
  readonly held: boolean;
  /** For an agent's machine: the members' addresses, and the hash of its token. Absent for a member's. */
  readonly agent?: AgentJoin;
  /** For a machine that fetches the program from the members. */
  readonly program?: ProgramOffer;
  /** An operator has ordered a new machine for the node, and none is enrolled yet. */
  readonly replacing?: true;
}

/** `zone` and `agentZone` find the machines of members and of agents that may exist: each kind is spread by itself. */
export const cloudInstances: Table<CloudInstanceRow, "zone" | "agentZone" | "state" | "vendorId"> = {
  name: "instance",
  indexes: {
    zone: (row) => (mayLive(row.state) && row.agent === undefined ? [row.zone] : []),
    agentZone: (row) => (mayLive(row.state) && row.agent !== undefined ? [row.zone] : []),
    state: (row) => [row.state],
    vendorId: (row) => (row.id === null ? [] : [row.id]),
  },
};

/** How `why` begins when a recovery gave the machine up without deleting it. It is stored in logs. */
export const abandonedByRecovery = "let go: the cluster was recovered";

/** The `why` of a machine that has served, and so is no failed attempt. */
export const removedForHealing = "its node was lost and is fenced";

/** The `why` of a machine whose node is released once the machine is gone. It is stored in logs. */
export const removedForReplacement = "an operator replaces it";

/** The reasons of an agent's revocation before and after its node gets a new machine. They are stored in logs. */
export const revokedForReplacement = "its machine is being replaced";
export const revokedAfterReplacement = "its member has another machine";

/** The `why` of a machine whose deletion the vendor has confirmed to the leader. It is stored in logs. */
export const deletedByLeader = "deleted";
/** The `why` of a machine that was missing twice, while the same credentials found another member's. It is stored in logs. */
export const deletedAtVendor = "deleted at the vendor";

/** Whether the machine is proven to exist no more. A row is also `gone` without a proof, as after a recovery. */
export const isDeleted = (row: CloudInstanceRow | undefined): boolean =>
  row?.state === "gone" && (row.why === deletedByLeader || row.why === deletedAtVendor);

/** The evidence of a fence that the machine's absence has proven. */
export const absenceEvidence = ({ provider, id }: CloudInstanceRow): string => `${provider} has no machine ${id} any more`;

/** The agents whose machines a recovery gave up. The log does not learn when somebody deletes them. */
export const abandonedAgentMachines = (world: World): readonly string[] =>
  world
    .by(cloudInstances, "state", "gone")
    .flatMap(({ id, row }) => (row.agent !== undefined && row.why.startsWith(abandonedByRecovery) ? [id] : []));

const startingStates: readonly CloudInstanceState[] = ["wanted", "accepted", "running"];

/** The program that the members owe this machine. Undefined once it has joined, or was given up. */
export const awaitedProgram = (row: CloudInstanceRow | undefined): ProgramOffer | undefined =>
  row !== undefined && startingStates.includes(row.state) ? row.program : undefined;

export const isProgramAwaited = (world: World): boolean =>
  startingStates.some((state) => world.by(cloudInstances, "state", state).some(({ row }) => row.program !== undefined));

export const triedMax = 64;
/** After this many failed attempts in a row, the leader waits for an operator. */
export const failedAttemptsMax = 3;

/** Whether the leader tries nothing until an operator says so, or until it has waited for room. */
export const waits = (row: CloudInstanceRow | undefined): boolean =>
  row !== undefined && (row.held || (row.state === "refused" && row.tried.length > 0));

/** Throws on an event that the table does not allow: decide must not have made it. */
export function evolveCloudInstance(
  row: CloudInstanceRow | undefined,
  event: CloudInstanceEvent,
  { index, at }: EventContext,
): CloudInstanceRow {
  const state = stateAfter(row?.state, event.type);
  if (state === undefined)
    throw new Error(`${event.type} is not legal for the instance of ${event.id}, which is ${row?.state ?? "not there"}`);
  const since = state === row?.state ? row.since : at;
  if (event.type === "InstanceWanted" || event.type === "InstanceAdopted") return { ...newAttempt(row, event), state, since };
  if (row === undefined) throw new Error(`${event.type} of the instance of ${event.id}, which does not exist`);
  if (event.type === "InstanceEnrolled") return { ...withoutReplacement(row), state, since };
  return { ...row, ...change(row, event, { index, at }), state, since };
}

const withoutReplacement = ({ replacing: _replacing, ...row }: CloudInstanceRow): CloudInstanceRow => row;

function newAttempt(
  row: CloudInstanceRow | undefined,
  event: typeof InstanceWanted.Type | typeof InstanceAdopted.Type,
): Omit<CloudInstanceRow, "state" | "since"> {
  const { attempt, zone, size, provider } = event;
  // Wanting a place that was tried already begins a new round over all places.
  const isNewRound = row?.tried.some((one) => one.zone === zone && one.size === size) === true;
  const isAdopted = event.type === "InstanceAdopted";
  return {
    node: event.id,
    provider,
    attempt,
    zone,
    size,
    id: isAdopted ? event.instance : null,
    address: isAdopted ? event.address : null,
    spec: isAdopted ? "" : event.spec,
    why: isAdopted ? "made by bootstrap" : event.why,
    tried: isNewRound || isAdopted ? [] : (row?.tried ?? []),
    fruitless: isAdopted ? 0 : (row?.fruitless ?? 0),
    fault: null,
    held: false,
    ...(isAdopted || event.agent === undefined ? {} : { agent: event.agent }),
    ...(isAdopted || event.program === undefined ? {} : { program: event.program }),
    ...(!isAdopted && row?.replacing === true && { replacing: true }),
  };
}

/** What an event changes besides the state. */
function change(
  row: CloudInstanceRow,
  event: CloudInstanceEvent,
  entry: { readonly index: number; readonly at: number },
): Partial<CloudInstanceRow> {
  switch (event.type) {
    case "InstanceAccepted":
      return { id: event.instance, tried: [] };
    case "InstanceRunning":
      return { address: event.address };
    case "InstanceDescribed":
      return { zone: event.zone, spot: event.spot };
    case "InstanceRefused": {
      const { tag, code, requestId, message } = event;
      const { zone, size } = row;
      const fault = { tag, code, requestId, message, ...entry };
      // A lack of room, or a limit of this place alone, sends the leader to the next place. Anything else needs an operator.
      if (tag !== "Capacity" && event.elsewhere !== true) return { fault, held: true };
      return { fault, tried: [...row.tried, { zone, size, code }].slice(-triedMax) };
    }
    case "InstanceRetried":
      return { held: false, tried: [], fruitless: 0 };
    case "InstanceReplacementOrdered":
      return { replacing: true };
    case "InstanceStopWanted":
      return { why: event.why };
    case "InstanceRemovalWanted":
      return { id: event.instance, why: event.why };
    case "InstanceGone": {
      const { fruitless } = event;
      return { why: event.how, fruitless, held: fruitless >= failedAttemptsMax, address: null };
    }
    default:
      return {};
  }
}
