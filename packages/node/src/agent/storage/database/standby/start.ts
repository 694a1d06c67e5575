/** What an instance's start does to a database's data, which may come from a standby, a snapshot, a backup or a copy of another volume. */
import { mustWait, type StandbyOrder } from "@aether/core/internal/storage/standby/order";
import { standbysInView } from "@aether/core/internal/storage/standby/view-key";
import { waitUntil } from "@aether/system/internal/wait";
import type { Mount } from "../ports.ts";
import { listPlaces } from "../servers.ts";
import { isLineageOf, openVolume, partialData } from "./notes.ts";
import type { StandbyPorts } from "./ports.ts";
import type { Primary } from "./primary.ts";
import { inPlace } from "./run.ts";

const releaseMsMax = 60_000;

/**
 * The server's first commit waits for the standby if the view says so, and otherwise for none. Where that cannot be promised, the start waits
 * until the log has released the standby.
 */
export async function prepareStart(
  ports: StandbyPorts,
  volume: string,
  mount: Mount,
  primary: Primary | undefined,
): Promise<void> {
  // Another user of the volume starts beside the server, whose guard has the last word.
  if (primary?.isServing === true) return;
  const { template, workload } = mount.task;
  const entry = template.volumes.find(({ name }) => name === mount.name);
  const { notes } = await openVolume(ports, volume, entry);
  const held = await notes.values("standby-data");
  if (held.includes(partialData)) throw new Error("this node has only a part of a standby's copy; restore the volume");
  const places = await listPlaces([mount]);
  // The undoing of a restore can bring a standby's data back without its note.
  for (const place of places) await inPlace(place, async (folder) => place.engine.standby?.disown(folder));
  await notes.set("standby-data", null);
  const findAwaited = (): StandbyOrder | undefined => {
    const order = standbysInView.get(ports.view(), volume);
    return order?.primary.node === ports.node && mustWait(order) ? order : undefined;
  };
  const order = findAwaited();
  if (order !== undefined) {
    const engine = places.find(({ database }) => database.path === order.database.path)?.engine.standby;
    const isHidden = places.length === 0 && workload !== order.instance.workload;
    const isSameData = (engine !== undefined || isHidden) && isLineageOf((await notes.values("standby"))[0], order.standbyId);
    if (!isSameData || engine?.overridesWaiting([...template.command, ...(template.container?.args ?? [])]) === true) {
      primary?.setLink(order, isSameData ? "lost" : "needs-copy");
      if (!(await waitUntil(() => findAwaited() === undefined, releaseMsMax)))
        throw new Error("it waits for a leader to release its standby; see: aether health");
    }
  }
  for (const place of places)
    await inPlace(place, async (folder) => place.engine.standby?.setAwaited(folder, findAwaited()?.standbyId ?? null));
}
