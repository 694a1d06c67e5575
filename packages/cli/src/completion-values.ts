/** `aether __complete KIND [TYPED]`: the names that exist, one a line. Whatever goes wrong, it prints less and never fails: it runs on a TAB. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { eventCatalog } from "@aether/core/internal/catalog";
import { shortCommit } from "./base/repository/commit-text.ts";
import { clientOf, type Api } from "./base/context/api.ts";
import { connect } from "./base/context/connection.ts";
import { readContexts } from "./base/context/contexts.ts";
import { allItems, listItems, type ListRoute } from "./base/context/list-items.ts";
import { listedKind } from "./metal/fleet-file/commands.ts";
import { nodesRoute } from "./base/nodes/roster.ts";
import { orNull, workloadsRoute } from "./base/placement/read.ts";
import { volumesRoute } from "./base/placement/volumes.ts";
import { settingsRoute } from "./cluster/settings/setting.ts";
import type { Invocation, Run } from "./base/terminal/command.ts";
import { exit, Failure } from "./base/terminal/failure.ts";
import type { Shell } from "./base/terminal/shell.ts";

const answerMs = 1_000;

export const run: Run = async (call, shell) => {
  try {
    shell.out((await completeNames(call.arg("kind"), call.args["typed"] ?? "", call, shell)).map((name) => `${name}\n`).join(""));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return exit.done;
};

async function completeNames(kind: string, typed: string, call: Invocation, shell: Shell): Promise<readonly string[]> {
  if (kind === "thing") return await completeThings(typed, call, shell);
  if (kind === "app") return await (await import("./delivery/deploy/targets.ts")).completedNames(call, shell, answerMs);
  if (kind === "machine") return await (await import("./metal/machine/api.ts")).completedNames(call, shell, answerMs);
  if (["alert", "alert-rule", "receiver"].includes(kind))
    return await (await import("./monitoring/alerts/completion.ts")).completedNames(kind, call, shell, answerMs);
  const declared = listedKind(kind);
  if (declared !== undefined)
    return await (await import("./metal/fleet-file/objects.ts")).completedNames(declared, call, shell, answerMs);
  if (kind === "context") return (await readContexts(shell.home)).contexts.map(({ name }) => name);
  if (!["node", "agent", "workload", "volume", "secret", "setting", "commit"].includes(kind)) return [];
  const connection = await connect(call, shell);
  try {
    const options = { timeoutMs: answerMs };
    if (kind === "node" || kind === "agent") {
      const query = { ...options, prefix: typed, stale: true, where: { role: kind === "node" ? "all" : kind } };
      return (await allItems(connection.api, nodesRoute, query)).items.map(({ name }) => name);
    }
    if (kind === "workload") return await workloadNames(connection.api, typed);
    if (kind === "secret") {
      const { secrets } = await clientOf(connection.api).secrets.list({ query: { consistency: "stale" }, ...options });
      return secrets.map(({ name }) => name);
    }
    if (kind === "volume")
      return (await allItems(connection.api, volumesRoute, { ...options, prefix: typed, stale: true })).items.map(({ id }) => id);
    if (kind === "commit") {
      const { backups } = await clientOf(connection.api).backups.list({ query: { limit: 50 }, ...options });
      return backups.map(({ commit }) => shortCommit(commit));
    }
    return await settingKeys(connection.api, typed);
  } finally {
    connection.close();
  }
}

/** Services stand for their releases. Of those, the removed ones are left out; other removed workloads can be recovered. */
async function workloadNames(api: Api, typed: string): Promise<readonly string[]> {
  const query = { timeoutMs: answerMs, stale: true };
  const { readServices } = await import("./delivery/deploy/targets.ts");
  const [{ items }, services] = await Promise.all([
    allItems(api, workloadsRoute, { ...query, prefix: typed, where: { removed: "true" } }),
    orNull(readServices(api, { ...query, prefix: typed })),
  ]);
  const current = items.filter(({ name, state }) => state !== "removed" || !/-r\d+$/.test(name));
  return [...new Set([...(services ?? []), ...current].map(({ name }) => name))].toSorted();
}

/** NOUN/ID: every noun, and after the slash the ids of those that can be listed. */
async function completeThings(typed: string, call: Invocation, shell: Shell): Promise<readonly string[]> {
  const prefixes = [...new Set(Array.from(eventCatalog.values(), ({ noun }) => `${noun}/`))];
  const prefix = prefixes.find((each) => typed.startsWith(each));
  if (prefix === undefined) return prefixes;
  const ids = await completeNames(
    prefix.slice(0, -1).replace(/^(?:fence|fencing|power)$/, "node"),
    typed.slice(prefix.length),
    call,
    shell,
  );
  return ids.map((id) => prefix + id);
}

function settingKeys(api: Api, prefix: string): Promise<readonly string[]> {
  const read = async <T>(route: ListRoute<T>): Promise<readonly string[]> => {
    const keys: string[] = [];
    for await (const { items } of listItems(api, route, { prefix, stale: true, timeoutMs: answerMs })) {
      for (const item of items) keys.push(route.idOf(item));
    }
    return keys;
  };
  return read<string>({ path: apiPaths.settings.keys, name: "keys", idOf: (key) => key }).catch((error: unknown) => {
    // Members of the first release list keys only with their values.
    if (error instanceof Failure && error.reason === "not_found") return read(settingsRoute);
    throw error;
  });
}
