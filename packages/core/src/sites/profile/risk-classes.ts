/** Who may start which operation (docs/guides/sites/self-service.md). A profile can only move an operation to a stricter class. */

/** From the loosest to the strictest. */
export const riskClasses = ["self-service", "window", "operator", "two-people", "disabled"] as const;
export type RiskClass = (typeof riskClasses)[number];

interface Gated {
  /** Completes "… is disabled". */
  readonly title: string;
  /** The classes that it can have, its default first. */
  readonly classes: readonly [RiskClass, ...RiskClass[]];
  /** The kinds of operation that do it. Only these can wait for approvals. */
  readonly kinds?: readonly string[];
  /** Its kind asks for two people, even in the class `operator`. */
  readonly needsTwoPeople?: true;
}

/** What a tenant's people may do without a profile must have the default `self-service`. */
const safe = ["self-service", "window", "operator", "disabled"] as const;
const inWindow = ["window", "operator", "two-people", "disabled"] as const;
const approvable = ["operator", "two-people", "disabled"] as const;

export const gatedOperations = {
  snapshot: { title: "a snapshot", classes: safe },
  restart: { title: "a workload's restart", classes: safe },
  restoreNew: { title: "a restore to a new volume", classes: safe },
  restore: { title: "a restore over a volume's data", classes: safe },
  migration: { title: "a machine's live migration", classes: inWindow, kinds: ["vm-migration"] },
  volumeMigration: { title: "a volume's migration", classes: inWindow, kinds: ["volume-migration", "disk-move"] },
  reboot: { title: "a node's reboot", classes: ["operator", "disabled"] },
  upgrade: { title: "an upgrade of Aether", classes: ["operator", "disabled"], kinds: ["agent-upgrade"] },
  rollout: { title: "a host rollout", classes: approvable, kinds: ["rollout"] },
  bondFlip: { title: "a bond's flip", classes: approvable, kinds: ["bond-flip"], needsTwoPeople: true },
  replicationUpgrade: {
    title: "a replication upgrade",
    classes: approvable,
    kinds: ["replication-upgrade"],
    needsTwoPeople: true,
  },
} as const satisfies Readonly<Record<string, Gated>>;

export type GatedOperation = keyof typeof gatedOperations;
export const gatedEntries = Object.entries(gatedOperations) as readonly (readonly [GatedOperation, Gated])[];
