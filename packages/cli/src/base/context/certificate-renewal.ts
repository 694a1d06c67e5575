/** Before a command connects: certificates that are due, or not valid now, are renewed. What fails is tried again by the next command. */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { loginIdOf } from "@aether/core/internal/kernel/person";
import { isValidAt, checkValidity } from "@aether/node/internal/base/pki/validity";
import { errnoOf, writeDurably } from "@aether/system/internal/durable-file";
import { parsePerson, readPerson, type Person } from "../pki/person.ts";
import { Failure } from "../terminal/failure.ts";
import { faultText } from "../terminal/machine-fault.ts";
import { momentText } from "../terminal/moment.ts";
import type { Shell } from "../terminal/shell.ts";
import { clientOf, once, type Api } from "./api.ts";
import type { Context } from "./contexts.ts";
import { readCredentials } from "./credentials.ts";
import { clusterFolder } from "../home/home.ts";
import { openHttpsApi } from "./https-api.ts";

type Here = Pick<Shell, "env" | "home" | "err">;

const askMs = 3_000;

export async function renewCertificates(context: Context, shell: Here): Promise<void> {
  for (const renew of [signHere, askMember]) {
    try {
      await renew(context, shell);
    } catch (error) {
      // The command itself reports a cluster that does not answer, and a certificate that is not valid.
      if (error instanceof Failure) continue;
      if (errnoOf(error) === undefined) throw error;
      shell.err(`warning: the certificates of context ${context.name} cannot be renewed: ${faultText(error)}\n`);
    }
  }
}

/** The people whose certificates bootstrap has left on this computer. */
export async function bootstrapPeople(
  { cluster }: Context,
  home: string,
): Promise<readonly (Person & { readonly path: string })[]> {
  const people = [];
  for (const file of ["operator.pem", "viewer.pem"]) {
    const path = join(clusterFolder(home, cluster.name).pki, file);
    const person = await readPerson(path);
    if (person?.clusterId === cluster.id) people.push({ ...person, path });
  }
  return people;
}

/** Tells the cluster of certificates that were signed outside of it. Those that it has revoked or replaced stay so. */
export async function recordCertificates(api: Api, people: readonly Person[], timeoutMs?: number): Promise<void> {
  if (people.length === 0) return;
  // Every command loads this file, and few of them need Effect.
  const { RecordCertificate } = await import("@aether/core/internal/identity/operator/commands");
  for (const { name, role, issue, until } of people) {
    const body = RecordCertificate.of(name, { role, issue, until });
    await clientOf(api)
      .cluster.command(once({ body, ...(timeoutMs !== undefined && { timeoutMs }) }))
      .catch((error: unknown) => {
        if (!(error instanceof Failure && error.reason === "conflict")) throw error;
      });
  }
}

/**
 * Renews bootstrap's certificates on the computer that made the cluster. It also writes `ca.key` for a local cluster of an earlier
 * version, whose members lack it.
 */
async function signHere(context: Context, shell: Here): Promise<void> {
  const folder = clusterFolder(shell.home, context.cluster.name);
  const people = await bootstrapPeople(context, shell.home);
  const due = people.filter(({ certificate }) => checkValidity(certificate, Date.now()) !== "sound");
  const lacksKey = people.length > 0 && existsSync(folder.registry) && !existsSync(join(folder.pki, "ca.key"));
  if (due.length === 0 && !lacksKey) return;
  const { localAuthority } = await import("../pki/local-authority.ts");
  const sign = await localAuthority(folder, context.cluster, shell);
  if (due.length === 0) return;
  for (const { path, certificate } of due) await save(path, await sign(certificate), shell);
  await withApi(context, async (api) => recordCertificates(api, await bootstrapPeople(context, shell.home), askMs));
}

async function askMember(context: Context, shell: Here): Promise<void> {
  // A context written by hand may name one file for all three; replacing it would lose the key.
  if (context.certificate === context.key || context.certificate === context.ca) return;
  const own = await readPerson(context.certificate);
  if (own === null || loginIdOf(own.name) !== undefined || checkValidity(own.certificate, Date.now()) !== "due") return;
  await withApi(context, async (api) => {
    const options = { idempotencyKey: randomUUID(), timeoutMs: askMs };
    const { certificate } = await clientOf(api).operators.renew(options);
    if (parsePerson(certificate)?.until !== own.until) await save(context.certificate, certificate, shell);
  });
}

async function save(path: string, certificate: string, shell: Here): Promise<void> {
  const person = parsePerson(certificate);
  // From a member whose clock is far off.
  if (person === null || !isValidAt(person.certificate, Date.now())) return;
  await writeDurably(path, certificate);
  shell.err(`note: renewed the certificate of ${person.name} until ${momentText(person.until)}\n`);
}

async function withApi(context: Context, use: (api: Api) => Promise<void>): Promise<void> {
  const api = openHttpsApi(context.endpoints, await readCredentials(context));
  await use(api).finally(() => api.close());
}
