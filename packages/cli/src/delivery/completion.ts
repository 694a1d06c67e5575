import type { Api } from "../base/context/api.ts";
import { quickly, readNames } from "../base/context/complete.ts";
import { allItems } from "../base/context/list-items.ts";
import { orNull, workloadsRoute } from "../base/placement/read.ts";
import type { Complete } from "../base/terminal/command.ts";
import { completedNames, offeredNames, readServices } from "./deploy/targets.ts";

export const complete: Complete = (kind, prefix, call, shell) =>
  kind === "app" ? completedNames(call, shell, quickly.timeoutMs) : readNames(call, shell, (api) => workloadNames(api, prefix));

/** Names of services and workloads. Removed workloads are offered, since they can be recovered, except a service's releases (`web-r3`). */
async function workloadNames(api: Api, prefix: string): Promise<readonly string[]> {
  const [{ items }, services] = await Promise.all([
    allItems(api, workloadsRoute, { ...quickly, prefix, where: { removed: "true" } }),
    orNull(readServices(api, quickly)),
  ]);
  const current = items.filter(({ name, state }) => state !== "removed" || !/-r\d+$/.test(name));
  // Workloads are listed by the start of their ids, which a name need not share. So names come from the services, of which there are few.
  const parts = (services ?? []).flatMap((service) => [service, ...(service.jobs ?? [])]);
  const byId = new Map([...current, ...parts].map((each) => [each.name, each]));
  return offeredNames([...byId.values()])
    .filter((name) => name.startsWith(prefix))
    .toSorted();
}
