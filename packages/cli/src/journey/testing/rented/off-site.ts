/** The two places away from the servers that the production checklist asks for. Both end with the lab. */
import { join } from "node:path";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import type { OffSite } from "../checklist.ts";
import { repositoryPassword } from "../lost-cluster.ts";
import { gitToken, serveRepositories } from "./git-server.ts";
import type { RentedServers } from "./servers.ts";

/** Every machine of the lab mounts this folder. The operator's commands do so in a namespace of their own. */
export const fileServer = "/srv/lab";
const mountScript = `mount -t tmpfs none /srv && mkdir ${fileServer} && mount --bind "$0" ${fileServer} && exec "$@"`;

/** The git server refuses forced pushes, as one with a protected branch does. */
export async function openOffSite({ lab }: Pick<RentedServers, "lab">): Promise<OffSite & { readonly backup: string }> {
  lab.wrap("operator-node", ["sh", "-c", mountScript, join(lab.folder, "shared"), process.execPath]);
  makeQuickRepository(join(lab.folder, "shared/volumes"), repositoryPassword);
  await lab.sh(
    "git init --quiet --bare --initial-branch=main backup.git; git -C backup.git config receive.denyNonFastForwards true",
  );
  const url = await serveRepositories(lab);
  return {
    backup: `remote = "${url}backup.git"\nremote_token = "\${secrets:backup/token}"\nremote_ca = "${lab.folder}/ca.pem"`,
    repository: `${fileServer}/volumes`,
    env: { AETHER_SECRET_BACKUP_TOKEN: gitToken, AETHER_SECRET_ALERTS_SLACK: url, AETHER_SECRET_ALERTS_PING: url },
  };
}
