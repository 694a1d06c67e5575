/** `aether ingress maintenance on|off NAME`. */
import { isNetwork } from "@aether/core/internal/delivery/ingress/settings";
import type { Maintenance } from "@aether/core/internal/delivery/routing/spec";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { listLostEntrances, warnOfLostEntrances } from "../deploy/follow-routes.ts";
import type { Following } from "../deploy/follow.ts";
import { readRoutings, readServices, servicesNamed } from "../deploy/targets.ts";

export const on: Run = (call, shell) => {
  const retryAfterMs = call.duration("retry-after") ?? 300_000;
  if (retryAfterMs < 1_000 || retryAfterMs > 7 * 86_400_000)
    throw usage("--retry-after must be from 1s to 7 days", "for example --retry-after 30m");
  const allow = call.texts("allow").flatMap((list) => list.split(",").map((network) => network.trim()));
  const wrong = allow.find((network) => !isNetwork(network));
  if (wrong !== undefined)
    throw usage(`--allow ${JSON.stringify(wrong)} is no IP address or network`, "for example --allow 192.0.2.0/24");
  return change(call, shell, { retryAfterMs, ...(allow.length > 0 && { allow }) });
};

export const off: Run = (call, shell) => change(call, shell, null);

const change = (call: Invocation, shell: Shell, maintenance: Maintenance | null): Promise<number> =>
  withConnection(call, shell, (connection) => orderMaintenance({ connection, call, shell }, maintenance));

/** Null ends the maintenance. */
export async function orderMaintenance(
  { connection: { api }, call, shell }: Following,
  maintenance: Maintenance | null,
): Promise<number> {
  const given = call.arg("name");
  const named = servicesNamed(await readServices(api), given).map(({ name }) => name);
  const own = async () => (await readRoutings(api)).items.filter(({ service }) => named.includes(service));
  const services = (await own()).map(({ service }) => service);
  if (services.length === 0)
    throw new Failure(exit.notFound, `${printable(given)} has no routes`, "see: aether ingress route list", "not_found");
  for (const service of services) {
    if (maintenance === null) await clientOf(api).routings.endMaintenance(service, once());
    else await clientOf(api).routings.beginMaintenance(service, once({ body: maintenance }));
  }
  const waiting = {
    what: "the entrances have taken the change",
    withinMs: call.duration("timeout") ?? 60_000,
    everyMs: 100,
    hint: "the order stands; see: aether ingress route list",
  };
  if (!call.switched("detach"))
    await waitFor(waiting, async () => {
      const behind = new Set((await own()).flatMap((routing) => routing.behind));
      return behind.size === 0 ? { ready: true } : { waiting: `${[...behind].join(", ")} has not confirmed it` };
    });
  warnOfLostEntrances(shell, (await orNull(listLostEntrances(api))) ?? [], services);
  const state =
    maintenance === null ? "visitors are served" : `in maintenance; to end it: aether ingress maintenance off ${given}`;
  printResult(call, shell, { services, maintenance }, `${services.join(", ")}: ${state}`);
  return exit.done;
}
