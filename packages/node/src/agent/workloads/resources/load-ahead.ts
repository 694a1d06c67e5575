/** Loads what an instance needs to start, while the placement that it is to replace still runs here or on another node. */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { parseSecretReference } from "@aether/core/internal/config/references";
import { referenceText } from "@aether/core/internal/workloads/spec/secrets";
import type { LoadOrder } from "@aether/core/internal/workloads/successor/view-key";
import { runPath } from "../runtime/launcher.ts";
import type { Runtimes } from "../runtime/list.ts";
import type { FetchSecrets } from "./fetch-secrets.ts";
import { extractSecretText, hasSecretFile, secretsIn } from "./secrets.ts";

export interface LoadSources {
  readonly dataDir: string;
  readonly runtimes: Pick<Runtimes, "containers">;
  readonly fetchArtifact: (digest: string, signal: AbortSignal) => Promise<string>;
  readonly fetchSecrets?: FetchSecrets;
  readonly lackOf: (need: string) => Promise<string | null>;
  /** Rejects if the release cannot open a database of the instance. */
  readonly checkRelease?: (release: NonNullable<LoadOrder["release"]>, signal: AbortSignal) => Promise<void>;
}

/** Waits for the probes and trials that a bid may not have waited for. Rejects with the first lack. */
export async function requireNeeds({ lackOf }: Pick<LoadSources, "lackOf">, needs: readonly string[]): Promise<void> {
  for (const need of new Set(needs)) {
    const lack = await lackOf(need);
    if (lack !== null) throw new Error(lack);
  }
}

/** Rejects with the first thing that the node cannot get. */
export async function loadAhead(sources: LoadSources, id: string, order: LoadOrder, signal: AbortSignal): Promise<void> {
  await requireNeeds(sources, order.needs ?? []);
  const artifacts: Record<string, string> = {};
  for (const digest of order.artifacts) artifacts[digest] = await sources.fetchArtifact(digest, signal);
  if (order.image !== undefined) {
    const folder = join(sources.dataDir, "loads", `${id}.${order.index}`);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    try {
      const containers = await sources.runtimes.containers();
      const user = { folder, tenant: order.tenant, artifacts, template: { image: order.image } };
      await containers.loadImage?.(user, signal, order.mounted);
    } finally {
      await rm(runPath({ folder }), { recursive: true, force: true });
      await rm(folder, { recursive: true, force: true });
    }
  }
  // Secrets come after the downloads, since a long one would leave the check outdated.
  await checkSecrets(sources, order.secrets);
  if (order.release !== undefined) await sources.checkRelease?.(order.release, signal);
}

/** Reads each secret as a start would. It keeps no value: the start fetches the newest. */
async function checkSecrets({ dataDir, fetchSecrets }: LoadSources, texts: readonly string[]): Promise<void> {
  const references = texts.flatMap((text) => parseSecretReference(text) ?? []);
  const isOwn = (reference: (typeof references)[number]): boolean =>
    fetchSecrets === undefined || hasSecretFile(dataDir, reference);
  for (const reference of references.filter(isOwn)) extractSecretText(reference, secretsIn(dataDir)(reference.path));
  const wanted = references.filter((reference) => !isOwn(reference)).map(referenceText);
  const answers = (await fetchSecrets?.(wanted)) ?? [];
  for (const answer of answers) if ("fault" in answer) throw new Error(answer.fault);
}
