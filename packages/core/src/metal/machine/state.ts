/** A machine: hardware that is known by its identity (docs/internals/metal.md). */
import { identityKeys } from "../hardware/identity.ts";
import type { MachineIdentity } from "../hardware/inventory.ts";
import { imageTokens } from "../image-token/state.ts";
import type { TestedPart, TestResult } from "../install-protocol/hardware-tests.ts";
import type { DesiredSystem, NodeAssignment, Plan } from "../install-protocol/objects.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { Choice, Claim, Consent, FailureReason, Purpose, SystemReport } from "./events.ts";
import { machineTimes } from "./limits.ts";
import type { Phase } from "./transitions.ts";

/** `inventory` and `suite` are the digests of the hardware and of the tests. */
export type HardwareTests =
  | { readonly state: "due" }
  | {
      readonly state: "running";
      readonly suite: string;
      /** The key of the installer that runs them, and how many installers have begun them. */
      readonly boot: string;
      readonly starts: number;
      readonly part: TestedPart;
      readonly percent: number;
      readonly at: number;
    }
  | {
      readonly state: "done";
      readonly inventory: string;
      readonly suite: string;
      readonly results: readonly TestResult[];
      readonly at: number;
    }
  | {
      readonly state: "accepted";
      readonly inventory: string;
      readonly results: readonly TestResult[];
      readonly by: string;
      readonly reason: string;
      readonly at: number;
    };

export interface MachineRow {
  readonly phase: Phase;
  readonly since: number;
  /** Index of the entry that made the row. */
  readonly first: number;
  readonly identity: MachineIdentity;
  /** Id of the image token that it last booted with. */
  readonly token: string | null;
  /**
   * The id of the cluster in which an enrollment rule may consent to wipe it. Null from the first write to its disks on, and when an
   * operator has to decide.
   */
  readonly automaticIn: string | null;

  /**
   * Its current installer. `key`: the hash of the key that this boot drew. `token`: its image token's id. `inspected`: it has sent its
   * facts.
   */
  readonly boot: {
    readonly key: string;
    readonly id: string;
    readonly token: string;
    readonly address: string;
    readonly at: number;
    readonly inspected: boolean;
  } | null;
  /** The keys of the installers that ran before the current one. */
  readonly replaced: readonly string[];
  /** Where a second live installer with this identity called from. */
  readonly clash: string | null;
  /** It is known to be another machine than those that share a part of its identity, so it is not held as a duplicate. */
  readonly distinct: boolean;

  readonly inventory: { readonly version: number; readonly digest: string } | null;
  /** How often an operator has asked for its facts, and whether its agent still owes the answer. */
  readonly inspection: number;
  readonly inspecting: boolean;
  readonly hardwareChanged: boolean;
  /** Absent until it boots an image that can test it. */
  readonly tests?: HardwareTests;

  /** What an operator has chosen in place of the rules. */
  readonly choice: Choice | null;
  readonly assignment: NodeAssignment | null;
  /** Digest of the hardware that it was assigned with. */
  readonly assignedFor: string | null;
  /** The address of a system that it was retired with. That system may still run, so the address is not allocated again. */
  readonly keptAddress: string | null;
  /** An operator's approval, which allows an installation onto empty disks only. */
  readonly approval: { readonly by: string; readonly cluster: string } | null;
  readonly consent: Consent | null;
  readonly request: {
    readonly purpose: Purpose;
    readonly by: string;
    readonly at: number;
    readonly reason: string;
    readonly force: boolean;
    readonly wasDrained: boolean;
  } | null;
  /** The order to its agent to reboot into the installer: the log index of the order, and the boot that is to end. */
  readonly reboot: { readonly id: number; readonly boot: string | null } | null;
  readonly rescueEnded: boolean;
  /** From its approval until it is wiped, retired or no longer to be installed. */
  readonly claim?: Claim;

  readonly plan: Plan | null;
  /** The one live install token. It takes a slot: one of the installations that may run at once. */
  readonly grant: { readonly nonce: string; readonly hash: string; readonly at: number; readonly used: boolean } | null;
  /** The newest attempt at the plan. */
  readonly attempt: {
    readonly number: number;
    readonly step: string;
    readonly steps: number;
    readonly at: number;
    readonly certified: boolean;
    readonly error: string | null;
  } | null;
  /** How often an installer has tried to begin with a wrong install token or plan. */
  readonly badAttempts: number;
  /** Digest of the last plan that got its receipt. */
  readonly finished: string | null;

  /** `dirty`: a write has begun and has no receipt. */
  readonly disks: "clean" | "dirty" | "system";
  /** It has been active with the system that it has now, and no plan has been made since. */
  readonly serves: boolean;
  readonly agentKey: string | null;
  readonly system: DesiredSystem | null;
  readonly systemDisk: string | null;
  readonly report: (typeof SystemReport.Type & { readonly stamp: Stamp }) | null;
  readonly failure: { readonly from: Phase; readonly reason: FailureReason; readonly evidence: string } | null;
}

const one = (key: string | null | undefined): readonly string[] => (key === null || key === undefined ? [] : [key]);

/** A cache: most events leave the identity as it is, and its keys are costly to compute. */
const knownKeys = new WeakMap<MachineIdentity, readonly string[]>();

function keysOf(identity: MachineIdentity): readonly string[] {
  const keys = knownKeys.get(identity) ?? identityKeys(identity);
  knownKeys.set(identity, keys);
  return keys;
}

/** `addressed` finds the machines with a static address, by class. `slot` has the one key "taken", for those with an install token. */
export const machines: Table<
  MachineRow,
  | "phase"
  | "identity"
  | "boot"
  | "token"
  | "node"
  | "rule"
  | "address"
  | "kept"
  | "addressed"
  | "disk"
  | "slot"
  | "artifact"
  | "uses"
  | "claim"
  | "secret"
> = {
  name: "machine",
  indexes: {
    phase: ({ phase }) => [phase],
    identity: ({ identity }) => keysOf(identity),
    boot: ({ boot }) => one(boot?.key),
    token: ({ boot }) => one(boot?.token),
    node: ({ assignment }) => one(assignment?.node),
    rule: ({ assignment }) => one(assignment?.rule),
    address: ({ assignment }) => one(assignment?.address),
    kept: ({ keptAddress }) => one(keptAddress),
    addressed: ({ assignment }) => (assignment === null || assignment.address === null ? [] : [assignment.class]),
    claim: ({ claim }) => one(claim?.name),
    secret: ({ claim }) => one(claim?.userData),
    disk: ({ systemDisk }) => one(systemDisk),
    slot: ({ grant }) => (grant === null ? [] : ["taken"]),
    artifact: ({ plan }) => (plan?.action === "install" && plan.system.driver === "image" ? [plan.system.digest] : []),
    uses: ({ assignment }) => (assignment === null ? [] : [`class/${assignment.class}`]),
  },
  due: (row) => {
    const due = Math.min(phaseDeadline(row) ?? Infinity, tokenExpiry(row) ?? Infinity);
    return due === Infinity ? null : due;
  },
};

export const tokenExpiry = ({ grant }: MachineRow): number | null =>
  grant === null || grant.used ? null : grant.at + machineTimes.tokenMs;

/** When the phase ends by itself. In `inspected`: when silent hardware tests fail. */
export function phaseDeadline({ phase, since, boot, attempt, plan, grant, tests }: MachineRow): number | null {
  const lastProgress = Math.max(since, attempt?.at ?? 0);
  if (phase === "inspected") return tests?.state === "running" ? tests.at + machineTimes.stepMs : null;
  if (phase === "discovered") return boot === null ? null : Math.max(since, boot.at) + machineTimes.inspectMs;
  if (phase === "install-pending") return since + machineTimes.planMs;
  if (phase === "installed") return since + machineTimes.firstBootMs;
  if (phase !== "reprovisioning" && phase !== "installing") return null;
  // Before each attempt it may have to wait for a slot.
  if (plan !== null && grant?.used !== true) return lastProgress + machineTimes.planMs;
  if (phase === "reprovisioning") return lastProgress + (plan === null ? machineTimes.reprovisionMs : machineTimes.stepMs);
  // Erasing a disk can take days.
  const erases = plan?.wipes.some(({ wipe }) => wipe === "erase") === true;
  return Math.min(lastProgress + machineTimes.stepMs, erases ? Infinity : (grant?.at ?? since) + machineTimes.installMs);
}

/** When the shell of a rescue closes. */
export const shellUntil = ({ since, request }: MachineRow): number => Math.max(since, request?.at ?? 0) + machineTimes.rescueMs;

export const isBootRevoked = (world: World, { boot }: MachineRow): boolean =>
  boot !== null && world.get(imageTokens, boot.token)?.row.revoked === true;

/** By its own name, or by that of its node. */
export const findMachine = (world: World, name: string): Stored<MachineRow> | undefined =>
  world.get(machines, name) ?? world.by(machines, "node", name)[0];
