/** A sink's copy outlives `aether cluster destroy`. It can be verified only up to its last checkpoint, and only with the cluster's CA. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { checkpointMs } from "@aether/node/internal/cluster/controllers/checkpoint";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import { contextOfCluster, readContexts } from "../../base/context/contexts.ts";
import type { Journal } from "../../base/home/journal.ts";
import { orNull } from "../../base/placement/read.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const askMs = 1_500;
/** No cursor is recorded for a checkpoint, so its delivery cannot be seen. A sink that keeps up has it within a second. */
const deliveryMs = 3_000;

/** Call it before anything is deleted. The CA is kept unless a member says that the cluster has no sink. */
export async function closeAudit(shell: Shell, name: string, journal: Journal | null): Promise<void> {
  const id = journal?.identity?.clusterId;
  const contexts = await readContexts(shell.home);
  const context = contextOfCluster(contexts, (cluster) => (id === undefined ? cluster.name === name : cluster.id === id));
  if (context === undefined || context.endpoints.length === 0) return;
  const connection = await orNull(connectContext(context));
  try {
    const query = { consistency: "stale" } as const;
    const listed = connection && (await orNull(clientOf(connection.api).auditSinks.list({ query, timeoutMs: askMs })));
    const ca = await readIfThere(context.ca);
    if (listed?.sinks.length === 0 || ca === null) return;
    const file = join(shell.home, "audit", `${name}-${context.cluster.id.slice(0, 8)}-ca.pem`);
    await writeDurably(file, ca);
    if (connection === null || listed === null) return;
    shell.err(`note: the CA is kept; to verify a sink's copy: aether cluster audit verify COPY --ca ${file}\n`);
    await awaitCheckpoint(shell, connection.api);
  } finally {
    connection?.close();
  }
}

async function awaitCheckpoint(shell: Shell, api: Api): Promise<void> {
  const read = () => clientOf(api).cluster.get({ timeoutMs: 5_000 });
  try {
    const { index } = await read();
    await waitFor({ what: "a checkpoint signs the audit copy", withinMs: checkpointMs + 10_000, everyMs: 500 }, async () =>
      ((await read()).checkpoint?.index ?? 0) >= index ? { ready: true } : { waiting: "that takes up to a minute" },
    );
    await sleep(deliveryMs);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: the last entries of the audit copy stay unsigned: ${error.message}\n`);
  }
}
