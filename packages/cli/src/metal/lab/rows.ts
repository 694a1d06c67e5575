/** The lab's machines as the cluster knows them. */
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { consentTo, type Consent } from "@aether/core/internal/cluster/consent/commands";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { readDiskStakes } from "../../storage/volume/disk-stakes.ts";
import type { Box } from "./lab-file.ts";

const route = listRoute("machines", "list", "machines", ({ name }) => name);
const reason = "aether lab down";
const drainMs = 30_000;

/** In the order of the boxes. Undefined: not discovered. */
export async function fetchMachines(api: Api, boxes: readonly Box[]): Promise<readonly (MachineShown | undefined)[]> {
  const { items } = await allItems(api, route);
  return boxes.map(({ uuid }) => items.find(({ identity }) => identity.uuid === uuid));
}

/** Retires and forgets them, and gives their names. A node that answers gets some time to hand its work on. */
export async function removeRows(api: Api, boxes: readonly Box[], report: (text: string) => void): Promise<readonly string[]> {
  const { machines } = clientOf(api);
  const removed: string[] = [];
  const forceAt = performance.now() + drainMs;
  return waitFor({ what: "the machines are retired", withinMs: 2 * drainMs, everyMs: 300, inform: report }, async () => {
    const rows = (await fetchMachines(api, boxes)).filter((row) => row !== undefined);
    for (const { name, node, phase, link, request } of rows) {
      const serves = phase === "active" || phase === "draining";
      const force = !serves || link !== "reachable" || performance.now() > forceAt;
      if (phase === "retired") await machines.forget(name, once()).then(() => removed.push(name));
      else if (["installing", "installed", "rescue"].includes(phase)) await machines.fail(name, once({ body: { reason } }));
      else if (!serves || request?.reason !== reason || request.force !== force) {
        const consent = force && node !== null ? await consentToDisk(api, node) : {};
        await machines.retire(name, once({ body: { keepDisks: true, force, reason, ...consent } }));
      }
    }
    return rows.length === 0 ? { ready: removed.toSorted() } : { waiting: `retiring ${rows.map(({ name }) => name).join(", ")}` };
  });
}

/** The person has agreed that the lab's disks are deleted, and they are, whatever the cluster answers. */
async function consentToDisk(api: Api, node: string): Promise<Consent> {
  const { volumes } = await readDiskStakes(api, node);
  return consentTo(volumes.map(({ volume }) => volume));
}
