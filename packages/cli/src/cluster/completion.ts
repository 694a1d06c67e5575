/** Shell completion of node names, setting keys and backup commits. */
import { clientOf, type Api } from "../base/context/api.ts";
import { quickly, readNames } from "../base/context/complete.ts";
import { allItems, listRoute } from "../base/context/list-items.ts";
import { nodesRoute } from "../base/nodes/roster.ts";
import { shortCommit } from "../base/repository/commit-text.ts";
import type { Complete } from "../base/terminal/command.ts";

export const complete: Complete = (kind, prefix, call, shell) =>
  readNames(call, shell, async (api) => {
    if (kind === "setting") return await settingKeys(api, prefix);
    if (kind === "commit") {
      const { backups } = await clientOf(api).backups.list({ query: { limit: 50 }, timeoutMs: quickly.timeoutMs });
      return backups.map(({ commit }) => shortCommit(commit));
    }
    const { items } = await allItems(api, nodesRoute, { ...quickly, prefix, where: { role: kind === "node" ? "all" : kind } });
    return items.map(({ name }) => name);
  });

async function settingKeys(api: Api, prefix: string): Promise<readonly string[]> {
  const route = listRoute("settings", "keys", "keys", (key) => key);
  return (await allItems(api, route, { ...quickly, prefix })).items;
}
