/**
 * Opens the repository of a database's log. The log goes on without members, so the secrets that they have given are kept for the next agent
 * too: sealed, and in memory until the next boot, as those of a task are.
 */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { LogTerms } from "@aether/core/internal/storage/database/events";
import { isOutage, type FetchSecrets } from "../../../workloads/resources/fetch-secrets.ts";
import { copyInMemory } from "../../../workloads/resources/secret-copies.ts";
import { makeRunFolder } from "../../../workloads/runtime/launcher.ts";
import { Repositories } from "../../backup/repositories/repositories.ts";
import { fetchRepositoryKey, resolveSecret } from "../../backup/secrets.ts";
import { logPlaceOf } from "../log-folders.ts";
import type { DatabasePorts } from "../ports.ts";
import { LogStore } from "./store.ts";

/** `signal` ends the store's work too. It rejects with restic's error if there is no repository. */
export async function openLogStore(ports: DatabasePorts, volume: string, terms: LogTerms, signal: AbortSignal) {
  const { cluster, tenant, application, repository, own, usesClusterSecrets } = terms;
  const place = logPlaceOf(ports.folder.path, volume);
  const fetchSecrets = ports.fetchSecrets && withLastValues(ports.fetchSecrets, copyInMemory(place, ports.key), signal);
  const source = { dataDir: ports.folder.path, fetchSecrets, tenant: usesClusterSecrets ? null : tenant, signal };
  const repositories = new Repositories(
    { policy: { repository }, ...(own && { storage: { repositories: [own] } }) },
    {
      secret: (reference) => resolveSecret(source, reference),
      fetchKey: (name, password) => fetchRepositoryKey(source, name, password),
      runFolder: () => makeRunFolder(place),
      cacheFolder: join(ports.folder.path, "restic-cache"),
      signal,
      // Reading the master key takes no lock.
      onLocked: () => undefined,
      cluster,
      deadHosts: () => [],
      replacedClusters: undefined,
    },
  );
  // An upload that was cut short has left its piece there.
  await rm(place.folder, { recursive: true, force: true });
  await mkdir(place.folder, { recursive: true, mode: 0o700 });
  return LogStore.open(await repositories.open(), { cluster, tenant, application, volume }, place.folder);
}

/** In an outage it answers with the value that a member has given last. */
function withLastValues(fetchSecrets: FetchSecrets, copy: ReturnType<typeof copyInMemory>, signal: AbortSignal): FetchSecrets {
  return async (references) => {
    const answers = await fetchSecrets(references);
    // The node may have lost the database meanwhile, and must keep no secret then.
    signal.throwIfAborted();
    const values = new Map(await copy.load().catch(() => []));
    for (const [position, answer] of answers.entries()) {
      const reference = references[position] ?? "";
      if ("value" in answer) values.set(reference, answer.value);
      else if (!isOutage(answer)) values.delete(reference);
    }
    await copy.save(values);
    return answers.map((answer, position) => {
      const value = values.get(references[position] ?? "");
      return value === undefined ? answer : { value };
    });
  };
}
