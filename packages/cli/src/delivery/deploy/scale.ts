import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { totalMax } from "@aether/core/internal/delivery/release/release";
import { ScaleService } from "@aether/core/internal/delivery/application/commands";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { readStakes } from "../../base/placement/stakes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followUntil } from "./follow.ts";
import { readService, readServices, oneServiceNamed } from "./targets.ts";
import { scaledText } from "./text.ts";

const patienceMs = 600_000;

/** `aether app scale SERVICE --instances N`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const total = call.integer("instances") ?? 0;
    if (total > totalMax) throw usage(`a service has at most ${totalMax} instances`, "give each instance more cpu and memory");
    const name = await serviceMeant(api, call.arg("service"));
    const body = { total, floor: total, cause: call.text("reason") ?? "set by hand" };
    const consent = await confirmStakes(shell, await readStakes(api, ScaleService.unparsed(name, body)), confirmedVolumes(call));
    await clientOf(api).applications.scale(name, once({ body: { ...body, ...consent } }));
    const what = `${name} has ${counted(total, "instance")}`;
    const service = call.switched("detach")
      ? await readService(api, name)
      : await followUntil({ connection, call, shell }, what, "it goes on; see: aether app list", patienceMs, async () => {
          const now = await readService(api, name);
          const waiting = now.trouble === null ? await surplusText(api, now) : printable(now.trouble);
          return waiting === null ? { ready: now } : { waiting: `${name}: ${waiting}` };
        });
    printResult(call, shell, service, scaledText(service));
    return exit.done;
  });

/** The id for a service's name, its application's name, or coordinates GROUP:NAME:VERSION, of which only NAME counts. */
async function serviceMeant(api: Api, given: string): Promise<string> {
  const name = /^[\w.-]+:([\w./-]+):[^:]+$/.exec(given)?.[1] ?? given;
  const all = await readServices(api);
  const isKnown = all.some((each) => each.name === name || each.application === name);
  // A plain workload's name is passed on, so that the cluster's refusal tells how to scale it.
  if (!isKnown && /^[a-z][a-z0-9-]{0,31}$/.test(name) && (await orNull(readWorkload(api, name))) !== null) return name;
  return oneServiceNamed(all, name).name;
}

async function surplusText(api: Api, { sides }: ServiceShown): Promise<string | null> {
  const counts = await Promise.all(
    sides.map(
      async ({ workload, desired }) =>
        ((await orNull(readWorkload(api, workload)))?.instances.filter(({ state }) => state !== "unknown").length ?? 0) - desired,
    ),
  );
  const surplus = counts.reduce((sum, count) => sum + Math.max(0, count), 0);
  return surplus === 0 ? null : `draining ${counted(surplus, "instance")}`;
}
