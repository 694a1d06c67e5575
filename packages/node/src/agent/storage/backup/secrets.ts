/** A repository's secrets come from the node's file, else from a member. They are never stored. */
import { repositoryKeyPath } from "@aether/core/internal/storage/job/repository-key-path";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { referencesIn, referenceText } from "@aether/core/internal/workloads/spec/secrets";
import { waitUntil } from "@aether/system/internal/wait";
import { isOutage, type FetchSecrets } from "../../workloads/resources/fetch-secrets.ts";
import { hasSecretFile, secretsIn, withSecrets } from "../../workloads/resources/secrets.ts";
import { JobFault, type FaultTags } from "./job-fault.ts";
import { deriveRepositoryKey } from "./repositories/key-file.ts";

export interface SecretSource {
  readonly dataDir: string;
  readonly fetchSecrets: FetchSecrets | undefined;
  readonly tenant: string | null;
  readonly signal: AbortSignal;
}

/** An outage is waited out, because a job resumes as soon as its agent starts, before the agent has a session. */
const outageMs = 120_000;

export async function resolveSecret({ dataDir, fetchSecrets, tenant, signal }: SecretSource, text: string): Promise<string> {
  const [reference] = referencesIn([text], tenant);
  if (reference === undefined || fetchSecrets === undefined || hasSecretFile(dataDir, reference))
    return withSecrets(text, tenant, secretsIn(dataDir));
  const [answer] = await askMembers(() => fetchSecrets([referenceText(reference)]), signal);
  const value = requireValue(answer, `cannot get ${text}`, { unreadableSecret: text });
  return withSecrets(text, tenant, () => value);
}

/** The key that the secret `password` gives for one repository below the cluster's address. A member derives it, and keeps the password. */
export async function fetchRepositoryKey(source: SecretSource, name: string, password: string): Promise<Buffer> {
  const { dataDir, fetchSecrets, signal } = source;
  const [reference] = referencesIn([password], null);
  if (reference === undefined || fetchSecrets === undefined || hasSecretFile(dataDir, reference))
    return deriveRepositoryKey(await resolveSecret(source, password), name);
  const [answer] = await askMembers(() => fetchSecrets([repositoryKeyPath(name, password)]), signal);
  return requireValue(answer, `cannot get ${password}`, { unreadableSecret: password });
}

/** Asks again while an answer tells of an outage. */
export const askMembers = (ask: () => ReturnType<FetchSecrets>, signal: AbortSignal): Promise<readonly FetchedSecret[]> =>
  waitUntil(ask, outageMs, { isDone: (answers) => !answers.some(isOutage), everyMs: 1_000, signal });

/** `failure` begins the message of the error. */
export function requireValue(answer: FetchedSecret | undefined, failure: string, tags: FaultTags = {}): Buffer {
  if (answer !== undefined && "value" in answer) return Buffer.from(answer.value, "base64");
  throw new JobFault({ message: `${failure}: ${answer?.fault ?? "no answer"}`, ...tags });
}
