/** Tries the repository of `[volume_backup]`. A member tries a server, since it has the keys. A folder is seen only by the nodes that mount it. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { backupFolderTopic, type FolderQuestion } from "@aether/core/internal/storage/backup/folder-check";
import { volumeBackupRoutes } from "@aether/core/internal/storage/backup/routes";
import { backendOf, type Repository } from "@aether/core/internal/workloads/spec/backup";
import { defaultPolicyOf } from "@aether/core/internal/workloads/spec/default-backup";
import { isInstalled } from "../../agent/workloads/runtime/tool.ts";
import { readPoint, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { readBucketKey } from "../../workloads/secrets/bucket-keys.ts";
import type { MemberSecrets } from "../../workloads/secrets/service.ts";

interface Deps extends OperationDeps, Pick<AgentParts, "agents"> {
  readonly secrets: MemberSecrets;
}

interface Checked {
  readonly checkedBy: string | null;
  readonly fault: string | null;
  readonly lacksSftp?: string;
}

const untried: Checked = { checkedBy: null, fault: null };
const folderMs = 10_000;

const checks = { s3: tryBucket, sftp: trySftp, folder: tryFolder };

export const volumeBackupHandlers: readonly Handler<Deps>[] = [
  handle(volumeBackupRoutes.routes.checkRepository, async (deps) => {
    const at = await readPoint(deps, "linearizable");
    if (typeof at !== "number") return at;
    const repository = defaultPolicyOf(deps.store.world)?.repository;
    return repository === undefined ? untried : checks[backendOf(repository)](deps, repository);
  }),
];

/** Undefined for a key in a file that only the agents' nodes have. */
const readKey = ({ secrets }: Deps, reference: string | undefined): Promise<string | undefined> =>
  readBucketKey(secrets, reference).catch(() => undefined);

async function tryBucket(deps: Deps, repository: Repository): Promise<Checked> {
  const accessKey = await readKey(deps, repository.accessKey);
  const secretKey = await readKey(deps, repository.secretKey);
  if (accessKey === undefined || secretKey === undefined) return untried;
  const { checkBucket } = await import("./bucket-check.ts");
  const { location, region } = repository;
  return { checkedBy: deps.node, fault: await checkBucket({ location, region, accessKey, secretKey }) };
}

async function trySftp(deps: Deps, repository: Repository): Promise<Checked> {
  const privateKey = await readKey(deps, repository.sshKey);
  if (privateKey === undefined) return untried;
  // That is no fault, because only the nodes that make backups need OpenSSH.
  if (!isInstalled("sftp")) return { ...untried, lacksSftp: deps.node };
  const { checkSftp } = await import("./sftp-check.ts");
  return { checkedBy: deps.node, fault: await checkSftp(repository, privateKey) };
}

async function tryFolder(deps: Deps, { location }: Repository): Promise<Checked> {
  const reachable = deps.store.world.by(agents, "contact", "reachable");
  const names = reachable.filter(({ row }) => row.observeOnly !== true).map(({ id }) => id);
  if (names.length === 0) return untried;
  const body: FolderQuestion = { folder: location };
  const replies = await deps.agents.ask({ names, topic: backupFolderTopic, body, withinMs: folderMs });
  const nodesAnswering = (answer: boolean) => replies.filter((reply) => reply.body === answer).map(({ name }) => name);
  const lacking = nodesAnswering(false).toSorted();
  if (lacking.length > 0)
    return { checkedBy: someOf(lacking), fault: "the folder is missing, read-only or hangs; make or mount it there" };
  const able = nodesAnswering(true).toSorted();
  return able.length === 0 ? untried : { checkedBy: someOf(able), fault: null };
}
