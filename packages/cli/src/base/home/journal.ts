/**
 * What a bootstrap has decided, written down before it acts on it: an interrupted run goes on from here with the same
 * identity. It stays as the operator's record of the cluster, and scale, start and destroy keep it true.
 */
import type { DrillStage } from "@aether/core/internal/config/node-file";
import type { BackupSettings } from "@aether/core/internal/config/backup-settings";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import type { Provider } from "@aether/core/internal/kernel/grammar";
import { parseJson } from "@aether/core/internal/kernel/json";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../terminal/failure.ts";

/** The twelve steps, in order. Their names are what operators see. */
export const stepNames = [
  "validate configuration",
  "resolve secrets",
  "preflight",
  "look for an existing cluster",
  "create identity",
  "provision instances",
  "start nodes",
  "discover peers",
  "form consensus",
  "elect a leader and reach quorum",
  "initialise the store",
  "verify readiness",
] as const;

/** With --from-backup there are two more: it is proved before anything is made, and restored before the cluster is called ready. */
export const stepNamesFromBackup = [
  ...stepNames.slice(0, 4),
  "verify the backup",
  ...stepNames.slice(4, -1),
  "restore the backup",
  ...stepNames.slice(-1),
] as const;

export type StepName = (typeof stepNamesFromBackup)[number];

/** A member that a node contacts to find its cluster. `member` is its Raft member id. */
export interface Seed {
  readonly name: string;
  readonly member: number;
  /** "host:port". */
  readonly address: string;
}

export interface JournalNode extends Seed {
  /** The members that it contacts first. They are fixed when the node is planned, so that its configuration is the same each time it is made. */
  readonly seeds: readonly Seed[];
  /** Only in a cloud. There `address` is "" until its machine has one, and `seeds` are all nodes. */
  readonly machine?: JournalMachine;
  /** Only with provider hosts. There `seeds` are all nodes. */
  readonly host?: JournalHost;
  /** The settings that its configuration was made from. Present once `cluster apply` has changed the cluster's configuration. */
  readonly madeWith?: NodeSettings;
}

export interface JournalMachine {
  /** Counts from 1. Each attempt creates at most one machine, so another zone or size, or a replacement, needs a new attempt. */
  readonly attempt: number;
  readonly zone: string;
  readonly size: string;
  /** The vendor's id of the machine; null until the vendor has told one. */
  readonly instance: string | null;
  /** "host:port" where this computer reaches it, which may be another address than the one its peers use; null until it has one. */
  readonly dial: string | null;
}

export interface JournalHost {
  /** The host's name in the inventory, the `[[hosts]]` of the cluster file. */
  readonly name: string;
  /** Another one for each installation of the node; its join token is derived from it. */
  readonly attempt: number;
  /** "host:port" where this computer reaches it. */
  readonly dial: string;
  /** The node's old member number, 0 if it never joined, until a replacement is finished. */
  readonly replaces?: number;
}

/** Where this computer reaches a node; "" while its machine has no address. */
export const dialOf = (node: JournalNode): string => node.machine?.dial ?? node.host?.dial ?? node.address;

/** What a node's configuration is made from besides its identity. */
export interface NodeSettings {
  readonly raft: { readonly tickMs: number; readonly electionTicks: number; readonly heartbeatTicks: number };
  readonly history: { readonly keep: number };
  /** `remoteToken`: whether there is one, in the cluster's folder. Absent in journals of releases that had no backups. */
  readonly backup?: BackupSettings & { readonly remoteToken: boolean };
  readonly basePort: number | null;
  /** Where the nodes' folders are, or null for the cluster's own folder. */
  readonly dataDir: string | null;
}

/** The commit that a cluster is made from. */
export interface FromBackup {
  /** As it was given: a path or a URL. */
  readonly repository: string;
  /** 40 hex digits. */
  readonly commit: string;
  /** The log index in the commit's manifest. */
  readonly index: number;
  /** The id of the restore that was begun last, or null. Its row in the cluster tells whether it was applied. */
  readonly restoration: string | null;
  /** Null until the backup is restored. `index` is that of the entry that applied the restore. */
  readonly restored: { readonly index: number; readonly things: number } | null;
  /** The volumes that may have got their first data after the backup, and wait until a node has read their repository. */
  readonly laterVolumes?: readonly string[];
  /** With `laterVolumes`: the cluster's time at `index`. */
  readonly at?: number;
  /** The cluster id in the labels of the load balancer, firewall, network and identity that this cluster adopts. */
  readonly resourceCreator?: string;
  /** Only in the throw-away cluster of a drill. */
  readonly drill?: DrillStage;
  /** What the restore has not brought back, for the run that finishes the cluster. */
  readonly notBack?: readonly { readonly what: string; readonly command: string }[];
}

export interface Journal {
  readonly format: 1;
  readonly name: string;
  readonly provider: Provider;
  /** Where its machines are; left out for a local cluster. */
  readonly cloud?: CloudSettings;
  /** With provider hosts. */
  readonly hosts?: HostsSettings;
  /** In a cloud: how many machines of agents `cluster destroy` expects when no member answers. */
  readonly agents?: number;
  readonly state: "forming" | "ready" | "destroying";
  /** Unix milliseconds. */
  readonly createdAt: number;
  /** The cluster file's content with references in place of secrets. */
  readonly configuration: unknown;
  readonly settings: NodeSettings;
  /** Null until the step "create identity". */
  readonly identity: { readonly clusterId: string; readonly nodes: readonly JournalNode[] } | null;
  /** The cluster's first id, once a recovery on its machines has given it another. Read it with {@link journalOwnerId}. */
  readonly ownerId?: string;
  /** Whether the first voters have been formatted, which founds the cluster. From then on a node can only join it. */
  readonly formed: boolean;
  /** Left out by clusters that are not made from a backup. */
  readonly fromBackup?: FromBackup;
  /** Where the newest run stands or stood. */
  readonly step: {
    readonly number: number;
    readonly name: string;
    readonly state: "started" | "done" | "failed";
    readonly at: number;
  };
}

/** The cluster id in the labels of the cluster's machines, which a recovery does not change. Null until the cluster has an identity. */
export const journalOwnerId = (journal: Pick<Journal, "identity" | "ownerId"> | null): string | null =>
  journal?.ownerId ?? journal?.identity?.clusterId ?? null;

/** The journal, or null when there is none. A journal that cannot be read stops everything: guessing could provision twice. */
export async function readJournal(path: string): Promise<Journal | null> {
  const text = await readIfThere(path);
  if (text === null) return null;
  const value = parseJson(text);
  if (isJournal(value)) return value;
  throw new Failure(
    exit.failed,
    `${path} is not a bootstrap journal that this version understands`,
    "restore it from a copy; without it nothing tells which instances and keys are this cluster's",
  );
}

export const writeJournal = (path: string, journal: Journal): Promise<void> =>
  writeDurably(path, `${JSON.stringify(journal, null, 2)}\n`, 0o600);

function isJournal(value: unknown): value is Journal {
  if (typeof value !== "object" || value === null) return false;
  const journal = value as Record<string, unknown>;
  const identity = journal["identity"] as Record<string, unknown> | null | undefined;
  const nodes = identity?.["nodes"];
  return (
    journal["format"] === 1 &&
    typeof journal["name"] === "string" &&
    ["forming", "ready", "destroying"].includes(String(journal["state"])) &&
    typeof journal["formed"] === "boolean" &&
    typeof journal["settings"] === "object" &&
    isFromBackup(journal["fromBackup"]) &&
    (identity === null || (typeof identity?.["clusterId"] === "string" && Array.isArray(nodes) && nodes.every(isNode)))
  );
}

function isFromBackup(value: unknown): boolean {
  if (value === undefined) return true;
  const from = value as Record<string, unknown> | null;
  return typeof from?.["repository"] === "string" && /^[0-9a-f]{40}$/.test(String(from["commit"]));
}

function isNode(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const node = value as Record<string, unknown>;
  return typeof node["name"] === "string" && Number.isSafeInteger(node["member"]) && typeof node["address"] === "string";
}
