/** Handlers of the routes of backups. */
import { backupRoutes, repositoryRoutes } from "@aether/core/internal/cluster/backup-job/routes";
import {
  diffBackup,
  listBackups,
  pushBackup,
  showBackup,
  triggerBackup,
  verifyBackup,
  type BackupDeps,
} from "../backup/operations.ts";
import { makeRepositoryRoutes } from "../backup/repository-routes.ts";
import { planRestoration, restoreBackup } from "../backup/restore-operations.ts";
import { handle, handleLong, handleRaw, type Handler } from "./handler.ts";
import { withLong } from "./lists.ts";

const defaultCause = "asked for";

export function backupHandlers(): Handler<BackupDeps>[] {
  const { routes } = backupRoutes;
  return [
    handle(routes.list, (d, { query }) => listBackups(d, query.limit)),
    handle(routes.trigger, (d, request) => triggerBackup(d, request, request.payload.cause ?? defaultCause)),
    handle(routes.show, (d, { params }) => showBackup(d, params.commit)),
    handleLong(routes.diff, async (d, { params, query }) => withLong("things", await diffBackup(d, params.commit, query))),
    handleLong(routes.preview, async (d, { params }) => withLong("things", await planRestoration(d, params))),
    handle(routes.verify, (d, { payload }) => verifyBackup(d, payload.commit)),
    handleLong(routes.plan, async (d, { payload }) => withLong("things", await planRestoration(d, payload))),
    handle(routes.restore, (d, request) => restoreBackup(d, request, request.payload)),
    handle(routes.push, (d, { payload }) => pushBackup(d, payload.force === true, payload.append)),
    ...repositoryHandlers(),
  ];
}

/** These need only the repository on the disk. */
export function repositoryHandlers(): Handler<{ readonly backups: Pick<BackupDeps["backups"], "home" | "writes"> }>[] {
  const repository = makeRepositoryRoutes();
  return [
    handleRaw(repositoryRoutes.routes.list, ({ backups }, { res }) => repository.serve(backups.home, backups.writes, null, res)),
    handleRaw(repositoryRoutes.routes.file, ({ backups }, { res, call }) =>
      repository.serve(backups.home, backups.writes, call.url.pathname.split("/").at(-1) ?? "", res),
    ),
  ];
}
