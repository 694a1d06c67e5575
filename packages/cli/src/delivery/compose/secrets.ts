/** Brings a Compose project's passwords and secret files into the cluster: docs/handbook/compose.md#when-a-password-changes. */
import { levelFor } from "@aether/core/internal/kernel/features";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { isFirstPasswordVariable } from "@aether/core/internal/workloads/secret/places";
import type { OfferOutcome } from "@aether/core/internal/workloads/secret/routes";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readBytes } from "../../base/terminal/text-file.ts";
import { orNew } from "../../workloads/tenancy/change.ts";
import type { Imported } from "@aether/node/internal/delivery/compose/to-blueprint";

export interface StoredSecret {
  readonly name: string;
  readonly outcome: OfferOutcome;
  /** The secret keeps a value that has come back with restored data. */
  readonly cameWithData?: true;
}

/** Says nothing of a secret for which the project has the value that it had at the last deployment. */
export async function storeSecrets(
  imported: Imported,
  api: Api,
  shell: Shell,
  dryRun: boolean,
  only?: readonly string[],
): Promise<readonly StoredSecret[]> {
  const { secrets, passwords, variables, blueprint } = imported;
  const canOffer = secrets.length > 0 && (await clusterSupports(api, "offeredSecrets"));
  const stored: StoredSecret[] = [];
  for (const { name: own, file, variable = "" } of secrets) {
    const name = inTenant(own, blueprint.tenant);
    if (only?.includes(name) === false) continue;
    const exists = async () => (await clientOf(api).secrets.get(name).catch(orNew)) !== null;
    const value = await (file === undefined ? (passwords.get(own) ?? variables[variable]) : readSecretFile(file, exists));
    // The deployment warns of a secret that is still missing.
    if (!value?.length) continue;
    const base64 = Buffer.from(value).toString("base64");
    if (!canOffer && (await exists())) {
      const line = `the secret ${name} keeps the value that the cluster has, below feature level ${levelFor("offeredSecrets")}`;
      shell.err(`${printable(`${line}; to change it: aether secret set ${name} -`)}\n`);
      continue;
    }
    if (!canOffer && !dryRun) await clientOf(api).secrets.set(name, once({ body: { base64 } }));
    const offer = canOffer ? await clientOf(api).secrets.offer(name, once({ body: { base64, dryRun } })) : undefined;
    const secret: StoredSecret = { name, outcome: "created", ...offer?.answer };
    stored.push(secret);
    for (const line of describeOutcome(secret, findDatabase(imported, own), dryRun)) shell.err(`${printable(line)}\n`);
  }
  return stored;
}

/** A checkout need not have the file of a secret that the cluster has. */
const readSecretFile = (file: string, exists: () => Promise<boolean>) =>
  readBytes(file, { what: "the secret", bytesMax: secretBytesMax }).catch(async (error: unknown) => {
    if (await exists()) return undefined;
    throw error;
  });

function describeOutcome(
  { name, outcome, cameWithData }: StoredSecret,
  database: string | undefined,
  dryRun: boolean,
): readonly string[] {
  if (outcome === "unchanged") return [];
  if (outcome === "created") return [`the secret ${name} ${dryRun ? "would be" : "is"} set`];
  if (cameWithData === true)
    return [
      `note: the secret ${name} keeps the value that came back with the restored data, and the project has another; ` +
        `to take the project's, change it inside ${database ?? "the data"} first, and then: aether secret set ${name} -`,
    ];
  if (outcome === "kept")
    return [
      `warning: the project has another value for the secret ${name}, which keeps its own: ` +
        "no earlier deployment is known to have set that; " +
        `to follow the project, give it the project's value once: aether secret set ${name} -`,
    ];
  const changed = `the secret ${name} ${dryRun ? "would get" : "has"} a new value, which restarts the services that use it`;
  if (database === undefined) return [changed];
  return [
    changed,
    `warning: ${database} reads that password only when it creates its data, so change it inside the database too: aether shell ${database}; ` +
      "to go back, deploy with the earlier value, since a rollback changes no secret",
  ];
}

/** The service that takes this secret as the first password of its data. */
function findDatabase({ blueprint }: Imported, secret: string): string | undefined {
  const reference = `\${secrets:${secret}}`;
  return blueprint.services.find(({ workload: { file } }) => {
    const paths = (file.files ?? []).filter(({ content }) => content === reference).map(({ path }) => path);
    const values = Object.entries(file.environment ?? {}).flatMap(([name, value]) =>
      isFirstPasswordVariable(name) ? [value] : [],
    );
    return values.some((value) => value.includes(reference) || paths.includes(value));
  })?.name;
}
