/** Why nodes are not among an auction's bids: counting the reasons, and saying them. */
import { byText } from "../../kernel/sort-steps.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { Tally } from "./events.ts";

export type Reason = Omit<Tally, "nodes">;

export class Tallies {
  readonly #counted = new Map<string, { example: Reason; nodes: number }>();

  constructor(tallies: readonly Tally[] = []) {
    for (const tally of tallies) this.add(tally, tally.nodes);
  }

  add(reason: Reason, nodes = 1): void {
    const known = this.#counted.get(reason.reason);
    if (known === undefined) return void this.#counted.set(reason.reason, { example: reason, nodes });
    known.nodes += nodes;
    if ((reason.shortBy ?? 0) < (known.example.shortBy ?? 0)) known.example = reason;
    // A silent node must not hide a trial from those who wait for it.
    if (isCheckingNode(reason) && !isCheckingNode(known.example)) known.example = reason;
  }

  /** The most frequent first. */
  list(): readonly Tally[] {
    return Array.from(this.#counted.values(), ({ example, nodes }) => ({ ...example, nodes })).toSorted(
      (a, b) => b.nodes - a.nodes || byText(a.reason, b.reason),
    );
  }
}

/** In the detail of "late", for a node whose probe or trial has not ended. */
export const stillChecking = "it is still checking";
export const isCheckingNode = ({ reason, detail }: Reason): boolean =>
  reason === "late" && detail?.includes(stillChecking) === true;

/** The reason of a wait that a pool is about to end with a new machine. */
export const machineStarting = "machine-starting";
export const awaitsMachine = ({ reason }: Reason): boolean => reason === machineStarting;

/** These nodes might bid next time, although nothing has changed. */
export const isUnheard = ({ reason }: Reason): boolean =>
  reason === "late" || reason === "not-asked" || reason === "storage-pool-unknown";

/**
 * Whether the reasons of a failed auction differ enough from the recorded ones to be logged. Counts and amounts change with every
 * measurement, and are ignored. So is a reason that may be missing only because its nodes were not heard.
 */
export function hasNewReason(before: readonly Tally[] | undefined, now: readonly Tally[]): boolean {
  if (before === undefined) return true;
  const exceeds = (a: readonly Tally[], b: readonly Tally[]): boolean =>
    a.some((one) => !isUnheard(one) && b.every(({ reason }) => reason !== one.reason));
  const refutable = now.some(isUnheard) ? before.filter(({ nodes }) => nodes === 0) : before;
  return exceeds(now, before) || exceeds(refutable, now);
}

const noMatch = ["does not match", "do not match"] as const;
const unreadable = ["cannot read it"] as const;

/** What is said of one node, and of several where that differs. */
const predicates: Readonly<Record<string, readonly [string, string?]>> = {
  pool: ["is in another pool", "are in other pools"],
  class: noMatch,
  node: noMatch,
  labels: noMatch,
  duty: ["is not on duty", "are not on duty"],
  trial: ["is trying a new system", "are trying a new system"],
  role: ["has yet to install its role", "have yet to install their roles"],
  "disk-full": ["has a full disk", "have full disks"],
  spot: ["is a spot machine, and could lose the data", "are spot machines, and could lose the data"],
  address: ["has the IP address of an earlier node", "have the IP addresses of earlier nodes"],
  contact: ["cannot be reached"],
  "cpu-unknown": unreadable,
  "memory-unknown": unreadable,
  "disk-unknown": unreadable,
  "storage-pool-unknown": unreadable,
  hot: ["is at a thermal limit", "are at a thermal limit"],
  backup: ["cannot make its backups"],
  "cloud-disk": ["cannot attach its cloud disk"],
  full: ["cannot take more instances"],
  spread: ["would break the strict spread"],
  avoided: ["just refused or gave up this instance"],
  late: ["did not answer in time"],
  invalid: ["gave no valid bid"],
  "not-asked": ["was beyond the pool's limit of bidders", "were beyond the pool's limit of bidders"],
  outbid: ["bid below the ten best"],
};

/** "memory: 3 nodes short by 1.2 GiB". */
export function tallyText({ reason, nodes, shortBy, detail }: Tally): string {
  if (nodes === 0) return `${reason}: ${detail}`;
  const subject = `${reason}: ${nodes} ${nodes === 1 ? "node" : "nodes"}`;
  const example = detail === undefined ? "" : ` (${detail})`;
  if (shortBy !== undefined)
    return `${subject} short by ${reason === "cpu" ? `${shortBy / 1_000} cores` : bytesText(shortBy)}${example}`;
  const [one, many = one] = predicates[reason] ?? ["cannot provide it"];
  return `${subject} ${nodes === 1 ? one : many}${example}`;
}
