/** Brings a Compose project's values and secret files into the cluster: docs/handbook/compose.md#when-a-value-changes. */
import type { ProjectValues } from "@aether/core/internal/delivery/application/commands";
import { otherVariablesName, secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import type { OfferAnswer } from "@aether/core/internal/workloads/secret/routes";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import {
  findOtherVariables,
  listProjectSecrets,
  type ProjectSecret,
} from "@aether/node/internal/delivery/compose/project-secrets";
import type { Imported } from "@aether/node/internal/delivery/compose/to-blueprint";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readBytes } from "../../base/terminal/text-file.ts";
import { findDatabaseOf } from "../../workloads/secret/database-password.ts";
import { orNew } from "../../workloads/tenancy/change.ts";

export interface StoredSecret extends OfferAnswer {
  readonly name: string;
  /** A changed value waits for the deployment, which must list it. */
  readonly goesWithRelease?: true;
}

export interface StoreOptions {
  readonly dryRun?: boolean;
  readonly isQuiet?: boolean;
  /** The names of the secrets, if not all. */
  readonly only?: readonly string[];
  /** No deployment follows, so no value waits for one. */
  readonly atOnce?: boolean;
}

interface Offer {
  readonly name: string;
  readonly base64: string;
  readonly forRelease: boolean;
}

const namedMax = 5;

/** Says nothing of a secret for which the project has the value that it had at the last deployment. */
export async function storeSecrets(
  imported: Imported,
  api: Api,
  shell: Shell,
  options: StoreOptions,
): Promise<readonly StoredSecret[]> {
  const { dryRun = false, isQuiet = false, only, atOnce = false } = options;
  const own = [...listProjectSecrets(imported)];
  const others = findOtherVariables(imported);
  const hasProjectValues = (own.length > 0 || others !== undefined) && (await clusterSupports(api, "projectValues"));
  if (hasProjectValues && others !== undefined) own.push(others);
  const byName = new Map(own.map((secret) => [inTenant(secret.name, imported.blueprint.tenant), secret]));
  const offers: Offer[] = [];
  for (const [name, secret] of byName) {
    const value = only?.includes(name) === false ? undefined : await readValue(secret, () => exists(api, name));
    // The deployment warns of a secret that is still missing.
    if (!value?.length) continue;
    const forRelease = hasProjectValues && secret.goesWithRelease && !atOnce;
    offers.push({ name, base64: Buffer.from(value).toString("base64"), forRelease });
  }
  if (offers.length === 0) return [];
  const report = (line: string): void => (isQuiet ? undefined : shell.err(`${printable(line)}\n`));
  const stored = hasProjectValues ? await offerAll(api, offers, dryRun) : await offerEach(api, offers, dryRun);
  const shown = stored.filter(({ name }) => !holdsOtherVariables(name));
  const created = shown.flatMap(({ name, outcome }) => (outcome === "created" ? name : []));
  if (created.length === 1) report(`the secret ${created[0]} ${dryRun ? "would be" : "is"} set`);
  if (created.length > 1) report(`the secrets ${someOf(created, namedMax)} ${dryRun ? "would be" : "are"} set`);
  for (const secret of isQuiet ? [] : shown) {
    const database = byName.get(secret.name)?.database;
    const isChanged = database !== undefined && (secret.outcome === "kept" || secret.outcome === "changed");
    const command = isChanged ? (await findDatabaseOf(api, secret.name))?.command : undefined;
    for (const line of describeChange(secret, database, command, dryRun)) report(line);
  }
  return stored;
}

/** `offers` are those of a dry run. A database reads its password only when it creates its data, so the new one would lock its clients out. */
export async function refuseNewPasswords(api: Api, offers: readonly StoredSecret[]): Promise<void> {
  for (const { name } of offers.filter(({ outcome, goesWithRelease }) => outcome === "changed" && goesWithRelease !== true)) {
    const database = await findDatabaseOf(api, name);
    if (database === undefined) continue;
    throw new Failure(
      exit.rejected,
      `the project has a new value for the secret ${name}, and ${database.service} would keep the earlier one as its password`,
      `if the new value is a mistake, put the earlier one back; otherwise first type it into: ${database.command}; ` +
        `if the database has it already: aether secret set ${name} - --force`,
    );
  }
}

/** What a deployment says of these secrets. A cluster below feature level 9 is told nothing. */
export function toProjectValues(stored: readonly StoredSecret[]): ProjectValues {
  const following = stored.filter(({ outcome, isOverridden }) => outcome !== "kept" && isOverridden !== true);
  const own = following.filter(({ name, goesWithRelease }) => goesWithRelease === true || holdsOtherVariables(name));
  const changed = own.filter(({ outcome, goesWithRelease }) => outcome === "changed" && goesWithRelease === true);
  const newSecrets = stored.flatMap(({ name: path, sealed }) =>
    sealed === undefined || holdsOtherVariables(path) ? [] : { path, sealed },
  );
  return {
    ...(own.length > 0 && { projectSecrets: own.map(({ name }) => name), changedSecrets: changed.map(({ name }) => name) }),
    ...(newSecrets.length > 0 && { newSecrets }),
  };
}

/** No workload gets that secret, so a change of it is no change of the deployment. */
export const holdsOtherVariables = (name: string): boolean => name.endsWith(`/${otherVariablesName}`);

async function offerAll(api: Api, offers: readonly Offer[], dryRun: boolean): Promise<readonly StoredSecret[]> {
  const { secrets } = await clientOf(api).secrets.offerMany({ body: { secrets: offers, dryRun }, timeoutMs: 60_000 });
  return secrets.map((secret, at) => ({ ...secret, ...(offers[at]?.forRelease === true && { goesWithRelease: true }) }));
}

/** For a cluster below feature level 9. */
async function offerEach(api: Api, offers: readonly Offer[], dryRun: boolean): Promise<readonly StoredSecret[]> {
  const stored: StoredSecret[] = [];
  for (const { name, base64 } of offers) {
    const offer = await clientOf(api).secrets.offer(name, once({ body: { base64, dryRun } }));
    stored.push({ name, ...offer.answer });
  }
  return stored;
}

const exists = async (api: Api, name: string): Promise<boolean> => (await clientOf(api).secrets.get(name).catch(orNew)) !== null;

/** A checkout need not have the file of a secret that the cluster has. */
async function readValue(
  { source }: ProjectSecret,
  isStored: () => Promise<boolean>,
): Promise<string | Uint8Array | null | undefined> {
  if (source.kind === "text") return source.text;
  return readBytes(source.path, { what: "the secret", bytesMax: secretBytesMax }).catch(async (error: unknown) => {
    if (await isStored()) return undefined;
    throw error;
  });
}

/** `command` changes the secret together with the password of its database. */
function describeChange(
  { name, outcome, cameWithData, goesWithRelease }: StoredSecret,
  database: string | undefined,
  command: string | undefined,
  dryRun: boolean,
): readonly string[] {
  if (outcome === "unchanged" || outcome === "created") return [];
  const byHand = `change it inside ${database ?? "the data"} first, and then: aether secret set ${name} -`;
  if (cameWithData === true)
    return [
      `note: the secret ${name} keeps the value that came back with the restored data, and the project has another; ` +
        `to take the project's, ${command === undefined ? byHand : `run: ${command}`}`,
    ];
  if (outcome === "kept")
    return [
      `warning: the project has another value for the secret ${name}, which keeps its own: ` +
        "no earlier deployment is known to have set that; " +
        `to follow the project, give it the project's value once: ${command ?? `aether secret set ${name} -`}`,
    ];
  if (goesWithRelease === true) return [`the secret ${name} ${dryRun ? "would get" : "gets"} a new value with this release`];
  const changed = `the secret ${name} ${dryRun ? "would get" : "has"} a new value, which restarts the services that use it`;
  if (database === undefined) return [changed];
  const remedy = command ?? `aether exec ${database}`;
  return [
    changed,
    `warning: ${database} reads that password only when it creates its data, so change it inside the database too: ${remedy}; ` +
      "to go back, deploy with the earlier value, since a rollback does not change it",
  ];
}
