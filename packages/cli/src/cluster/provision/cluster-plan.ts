/** Steps 1 and 2 of a bootstrap: read and validate the cluster file, then resolve the cluster secret or generate one. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { resolve } from "node:path";
import { make as redact, type Redacted, value as reveal } from "effect/Redacted";
import {
  parseClusterFile,
  redactConfiguration,
  renderConfigError,
  type ClusterConfiguration,
  type ClusterFileParsed,
} from "@aether/core/internal/config/cluster-file";
import { parseCloudSettings, type CloudSettings } from "@aether/core/internal/config/cloud-settings";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { withMemberRoles } from "@aether/core/internal/config/member-roles";
import { keepOmittedKeys, withDefaultKeys } from "@aether/core/internal/config/default-keys";
import type { ConfigError } from "@aether/core/internal/config/toml/file";
import type { ReferenceSources } from "@aether/core/internal/config/references";
import type { KnownRemote } from "../../base/repository/place.ts";
import { standIn, withCloudSecrets } from "../../base/provider/cloud-secrets.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { readAuthorities } from "../../base/pki/authority-file.ts";
import { keptSecret, referenceSources } from "../../base/pki/cluster-secret.ts";
import { counted } from "../../base/terminal/counted.ts";
import { usage, type Failure } from "../../base/terminal/failure.ts";
import { refuseOtherKind } from "../../base/terminal/file-kind.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";
import type { Journal, NodeSettings } from "../../base/home/journal.ts";
import type { Did } from "./steps.ts";
import { keepCreatedResources } from "@aether/core/internal/config/created-resources";
import { writeDurably } from "@aether/system/internal/durable-file";
import { parseDefaultPolicy } from "@aether/core/internal/workloads/spec/default-backup";
import { findSecretForBackups } from "../../base/pki/outliving-secret.ts";

/** What the file asks for. */
export interface ClusterPlan {
  readonly name: string;
  readonly size: number;
  /** With references in place of secrets: what may be stored. */
  readonly configuration: unknown;
  /** The text of every value that has references, by key, as it stands in the file. */
  readonly references: Readonly<Record<string, string>>;
  readonly settings: NodeSettings;
  /** Null outside of clouds. */
  readonly cloud: CloudSettings | null;
  /** With provider hosts. */
  readonly hosts?: HostsSettings | undefined;
  /** The path of the file, and its text as it was validated. */
  readonly file: string;
  readonly text: string;
}

/** Whether its nodes are processes on this computer. */
export const isLocalPlan = ({ cloud, hosts }: ClusterPlan): boolean => cloud === null && hosts === undefined;

/** The plan for a cluster whose configuration is `inForce`: it keeps what the file leaves out. */
export const planFor = (plan: ClusterPlan, inForce: unknown): ClusterPlan =>
  withConfiguration(plan, completeConfiguration(plan.configuration, inForce));

export function completeConfiguration(wanted: unknown, inForce: unknown): unknown {
  const withRoles = withMemberRoles(wanted, inForce);
  const withKeys = keepOmittedKeys(withRoles, inForce);
  return keepCreatedResources(withKeys, inForce);
}

/** A cluster is new until it has its identity. `restored` is the configuration in the backup from which it is made. */
export function planToBootstrap(plan: ClusterPlan, journal: Journal | null, restored?: unknown): ClusterPlan {
  if (journal?.identity) return planFor(plan, journal.configuration ?? null);
  return withConfiguration(plan, withDefaultKeys(plan.configuration, restored));
}

export const withConfiguration = (plan: ClusterPlan, configuration: unknown): ClusterPlan => ({
  ...plan,
  configuration,
  cloud: plan.cloud && parseCloudSettings(configuration),
});

/** Only the file of a cluster that exists may have an even size. */
export function refuseEvenSize({ size, file }: Pick<ClusterPlan, "size" | "file">, journal: Journal | null): void {
  if (size % 2 === 1 || journal?.state === "ready") return;
  throw usage(
    `a new cluster needs an odd size: ${size} members survive no more failures than ${size - 1}`,
    `write size = ${size + 1} or ${size - 1} into ${file}; nothing was made`,
  );
}

/** All faults of the file at once. Secrets that are missing are left to step 2 when they are all that is wrong. */
export async function readClusterFile(file: string, shell: Shell): Promise<Did<ClusterPlan>> {
  const text = await readText(file);
  refuseOtherKind(file, text, "cluster file");
  const parsed = parseClusterFile(text, referenceSources(shell), checkDefaultPolicy);
  const withStandIns =
    "ok" in parsed
      ? parsed
      : parseClusterFile(text, { env: shell.env, readSecret: () => undefined, fromProvider: () => standIn }, checkDefaultPolicy);
  if ("errors" in withStandIns) throw invalid(file, parseErrors(parsed));
  const plan = buildPlan(file, text, await withAuthorities(withStandIns.ok));
  return { result: plan, detail: `${plan.name}: ${counted(plan.size, "node")}, provider ${withStandIns.ok.cloud.provider}` };
}

const checkDefaultPolicy = (file: unknown) => parseDefaultPolicy(file).faults;

const parseErrors = (parsed: ClusterFileParsed): readonly ConfigError[] => ("errors" in parsed ? parsed.errors : []);

const readText = (file: string): Promise<string> =>
  readTextFile(file, { what: "the cluster file", hint: "aether cluster init writes one to begin with" });

function invalid(file: string, errors: readonly ConfigError[]): Failure {
  const lines = errors.map((error) => `  ${renderConfigError(file, error)}`);
  const count = counted(errors.length, "fault");
  return usage(`${count} in ${file}:\n${lines.join("\n")}`, "docs/reference/cluster-toml.md has every key; nothing was made");
}

/** Replaces the path in `[backup] remote_ca` by the certificates in that file, because members cannot read this computer's disk. */
async function withAuthorities(c: ClusterConfiguration): Promise<ClusterConfiguration> {
  const { remoteCa } = c.backup;
  if (remoteCa === null || remoteCa.startsWith("-----BEGIN ")) return c;
  return { ...c, backup: { ...c.backup, remoteCa: await readAuthorities(remoteCa, "[backup] remote_ca") } };
}

function buildPlan(file: string, text: string, c: ClusterConfiguration): ClusterPlan {
  // Paths are made absolute, because members run in another working directory.
  const backup = { ...c.backup, path: c.backup.path === null ? null : resolve(c.backup.path) };
  return {
    name: c.cluster.name,
    size: c.cluster.size,
    configuration: redactConfiguration({ ...c, backup }),
    references: c.references,
    settings: {
      raft: c.raft,
      history: c.history,
      backup: { ...backup, remoteToken: backup.remoteToken !== null },
      basePort: c.local.basePort,
      dataDir: c.local.dataDir === null ? null : resolve(c.local.dataDir),
    },
    cloud: c.machines,
    hosts: c.hosts && {
      ...c.hosts,
      inventory: c.hosts.inventory.map((host) => ({ ...host, bundle: host.bundle && resolve(host.bundle) })),
    },
    file,
    text,
  };
}

/**
 * Returns the cluster secret: the one that the file gives or, if it names none, one of 32 random bytes, made once and kept with mode 0600.
 * It also saves the token of the backups' remote for the nodes. In a cloud, references that do not resolve here are asked of the provider.
 */
export async function resolveSecret(
  plan: ClusterPlan,
  folder: ClusterFolder,
  shell: Shell,
  needsOldSecret = false,
): Promise<Did<Redacted>> {
  const parsed = parseClusterFile(plan.text, await resolvedSources(plan, folder, shell));
  if ("errors" in parsed) throw invalid(plan.file, parsed.errors);
  const { remoteToken } = parsed.ok.backup;
  if (remoteToken !== null) await writeDurably(folder.backupToken, `${reveal(remoteToken)}\n`, 0o600);
  const { clusterSecret } = parsed.ok.security;
  // A run that stopped before the cluster had its identity may have generated a secret, which later commands would prefer to the file's.
  if (clusterSecret !== null && !existsSync(folder.pki)) await rm(folder.secret, { force: true });
  // This computer needs the secret again to add hosts, and to log in to cloud machines.
  // The journal keeps only references, so a literal secret is saved.
  // Once the certificates' folder exists, the saved secret is the one that they come from, and is not overwritten.
  const isLiteralOnMachines = !isLocalPlan(plan) && !("security.cluster_secret" in plan.references);
  if (clusterSecret !== null && isLiteralOnMachines && !existsSync(folder.pki))
    await writeDurably(folder.secret, `${reveal(clusterSecret)}\n`, 0o600);
  if (clusterSecret !== null) return { result: clusterSecret, detail: "the cluster secret is given by the file" };
  const kept = await keptSecret(folder);
  if (kept !== null) return { result: kept, detail: "already there: the cluster secret" };
  // A cluster from a backup needs the old one's secret, which its destruction has kept. Reading the backup shows whether it fits.
  const oldFile = needsOldSecret ? await findSecretForBackups(shell.home, plan.name) : null;
  if (oldFile !== null) {
    const old = await readFile(oldFile, "utf8");
    await writeDurably(folder.secret, old, 0o600);
    return { result: redact(old.trim()), detail: `the old cluster's secret, from ${oldFile}` };
  }
  const secret = randomBytes(32).toString("base64url");
  await writeDurably(folder.secret, `${secret}\n`, 0o600);
  return { result: redact(secret), detail: `cluster secret made, kept in ${folder.secret}` };
}

/** What the file gives, without asking a provider: null where it names none, "elsewhere" for what neither environment nor folder has. */
export interface KnownSecrets {
  readonly clusterSecret: Redacted | null | "elsewhere";
  readonly backupToken: Redacted | null | "elsewhere";
}

export function knownSecrets(plan: ClusterPlan, shell: Shell): KnownSecrets {
  const parsed = parseClusterFile(plan.text, { ...referenceSources(shell), fromProvider: () => standIn });
  if ("errors" in parsed) throw invalid(plan.file, parsed.errors);
  const known = (secret: Redacted | null) => (secret !== null && reveal(secret).includes(standIn) ? "elsewhere" : secret);
  const { security, backup } = parsed.ok;
  return { clusterSecret: known(security.clusterSecret), backupToken: known(backup.remoteToken) };
}

/** An error for each reference in the file that cannot be resolved, not even by the provider. */
export async function missingSecrets(plan: ClusterPlan, folder: ClusterFolder, shell: Shell): Promise<readonly ConfigError[]> {
  return parseErrors(parseClusterFile(plan.text, await resolvedSources(plan, folder, shell)));
}

/** The backups' remote that the file names, with its token. Call it after {@link resolveSecret}, which reports a missing secret. */
export async function resolveRemote(plan: ClusterPlan, folder: ClusterFolder, shell: Shell): Promise<KnownRemote | null> {
  const parsed = parseClusterFile(plan.text, await resolvedSources(plan, folder, shell));
  return "ok" in parsed ? { ...parsed.ok.backup, remoteCa: plan.settings.backup?.remoteCa ?? null } : null;
}

/** The sources for resolving references, extended by secrets that only the cloud provider has. Its error names every missing one. */
async function resolvedSources(plan: ClusterPlan, folder: ClusterFolder, shell: Shell): Promise<ReferenceSources> {
  if (plan.cloud === null) return referenceSources(shell);
  return withCloudSecrets(plan, folder, shell, (sources) => parseClusterFile(plan.text, sources));
}
