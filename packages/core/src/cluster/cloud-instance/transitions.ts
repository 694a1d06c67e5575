/** The life of a node's machine in a cloud, as data. Each step is an intent before a call to the vendor, or a receipt after it. */

export const cloudInstanceStates = [
  "wanted",
  "accepted",
  "running",
  "enrolled",
  "stopping",
  "stopped",
  "removing",
  "gone",
  "refused",
] as const;
export type CloudInstanceState = (typeof cloudInstanceStates)[number];

export interface CloudInstanceTransition {
  /** Null: the node has never had a machine. */
  readonly from: CloudInstanceState | null;
  readonly event: string;
  readonly to: CloudInstanceState;
  /** Who says so, and on which evidence. */
  readonly by: string;
}

/** In these there is, or may be, a machine that somebody pays for. */
const living: readonly CloudInstanceState[] = ["wanted", "accepted", "running", "enrolled", "stopping", "stopped", "removing"];
/** In these the machine's id at the cloud is known. */
const known: readonly CloudInstanceState[] = ["accepted", "running", "enrolled", "stopping", "stopped"];
/** In these the machine runs, or is about to. */
const running: readonly CloudInstanceState[] = ["accepted", "running", "enrolled"];
const none: readonly (CloudInstanceState | null)[] = [null, "refused", "gone"];

const seenGone = "leader: the vendor says that it has none such, twice and a while apart, or has finished its deletion";

export const cloudInstanceTransitions: readonly CloudInstanceTransition[] = [
  ...none.map((from) => ({ from, event: "InstanceWanted", to: "wanted", by: "leader: intent" }) as const),
  ...none.map((from) => ({ from, event: "InstanceAdopted", to: "enrolled", by: "bootstrap: it made it" }) as const),
  { from: "wanted", event: "InstanceAccepted", to: "accepted", by: "leader: the vendor has named it" },
  { from: "wanted", event: "InstanceRefused", to: "refused", by: "leader: the vendor has surely made none" },
  { from: "refused", event: "InstanceRetried", to: "refused", by: "operator" },
  { from: "gone", event: "InstanceRetried", to: "gone", by: "operator" },
  { from: "enrolled", event: "InstanceReplacementOrdered", to: "enrolled", by: "operator" },
  { from: "gone", event: "InstanceReplacementOrdered", to: "gone", by: "operator" },
  { from: "refused", event: "InstanceReplacementOrdered", to: "refused", by: "operator" },
  { from: "accepted", event: "InstanceRunning", to: "running", by: "leader: the vendor says so, and where" },
  { from: "running", event: "InstanceEnrolled", to: "enrolled", by: "leader: it has its certificate" },
  ...running.map(
    (from) =>
      ({ from, event: "InstanceStopWanted", to: "stopping", by: "leader: intent, before it takes its place away" }) as const,
  ),
  { from: "stopping", event: "InstanceStopped", to: "stopped", by: "leader: the vendor says that it is off" },
  ...running.map((from) => ({ from, event: "InstanceDescribed", to: from, by: "leader: the vendor shows its zone" }) as const),
  ...known.map((from) => ({ from, event: "InstanceRemovalWanted", to: "removing", by: "leader: intent" }) as const),
  ...living.map((from) => ({ from, event: "InstanceGone", to: "gone", by: seenGone }) as const),
];

const key = (from: CloudInstanceState | null, event: string): string => `${from ?? ""}/${event}`;
const table = new Map(cloudInstanceTransitions.map((row) => [key(row.from, row.event), row.to]));
if (table.size !== cloudInstanceTransitions.length)
  throw new Error("two transitions of an instance have one start and one event");

/** The state after the event; undefined when the table does not allow it. `from` undefined: the node never had a machine. */
export const stateAfter = (from: CloudInstanceState | undefined, event: string): CloudInstanceState | undefined =>
  table.get(key(from ?? null, event));

/** Whether there is, or may be, a machine. */
export const mayLive = (state: CloudInstanceState): boolean => living.includes(state);

/** The table as Markdown, for the docs. */
export function renderCloudInstanceTable(): string {
  const rows = cloudInstanceTransitions.map(({ from, event, to, by }) => `| ${from ?? "–"} | \`${event}\` | ${to} | ${by} |`);
  return ["| from | event | to | by, when |", "|---|---|---|---|", ...rows, ""].join("\n");
}
