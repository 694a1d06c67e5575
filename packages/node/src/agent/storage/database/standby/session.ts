/** The programs of a standby, with the socket that leads them to the primary. */
import { randomUUID } from "node:crypto";
import { chown, rm } from "node:fs/promises";
import { join } from "node:path";
import type { StandbyOrder } from "@aether/core/internal/storage/standby/order";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { canSetOwners } from "../../../workloads/runtime/container/filling/open-folder.ts";
import { makeRunFolder } from "../../../workloads/runtime/launcher.ts";
import { inDataFolder, pathOf } from "../servers.ts";
import { withStage } from "../stage.ts";
import type { StandbySite } from "../standby-engine.ts";
import { serveSocket } from "./link.ts";
import type { StandbyPorts } from "./ports.ts";

export interface SessionRequest {
  readonly volume: string;
  /** The volume's folder on the node. */
  readonly top: string;
  readonly order: () => StandbyOrder;
  readonly lineage: string;
  readonly socketName: string;
  readonly signal: AbortSignal;
}

export interface Session {
  readonly site: StandbySite;
  readonly cutLink: () => void;
  /** How often in a row the primary's server has sent them away. */
  readonly countRefusals: () => number;
}

const linkName = "standby-link";

/** Nothing of the programs runs once this has settled. */
export async function withSession<T>(
  ports: StandbyPorts,
  request: SessionRequest,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const { volume, top, order, lineage, socketName, signal } = request;
  const { instance, database, standbyId } = order();
  const entry = instance.template.volumes.find((each) => volumeIdOf(instance.workload, instance.slot, each) === volume);
  const runFolder = makeRunFolder({ folder: join(ports.dataDir, "standby", volume) });
  const onNode = join(runFolder, "link");
  const linked = new AbortController();
  try {
    // The agent listens while the folder is new and its own, so no link of the workload can be in its way.
    await rm(onNode, { recursive: true, force: true });
    const socket = { path: join(onNode, socketName), order, opening: { lineage, session: randomUUID() } };
    const countRefusals = await serveSocket(ports, socket, linked.signal);
    return await inDataFolder(top, database.path, async (data) => {
      const { uid, gid } = await data.handle.stat();
      if (canSetOwners()) await chown(onNode, uid, gid);
      const folders = { volume: { name: entry?.name ?? "standby-data", folder: top }, folders: { [linkName]: onNode } };
      const staged = { ...folders, name: `standby ${volume}`, service: instance, database, signal, reportStep: () => undefined };
      return withStage(ports.openBeside, staged, (stage) => {
        const folder = { ...stage.folder, onNode: pathOf(data) };
        const site = { ...stage, folder, standbyId, link: { onNode, inside: stage.paths[linkName] ?? "" } };
        return work({ site, cutLink: () => linked.abort(), countRefusals });
      });
    });
  } finally {
    linked.abort();
    await rm(runFolder, { recursive: true, force: true });
  }
}
