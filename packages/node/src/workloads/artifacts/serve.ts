/** Sends artifacts: to members and operators on the API, and to agents on their port. */
import { open } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { mayReadRoleBlob } from "@aether/core/internal/bundles/node-role/state";
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { agentArtifactsPath } from "@aether/core/internal/workloads/artifact/names";
import { reject } from "@aether/core/internal/kernel/command";
import { isRestoredOn } from "@aether/core/internal/storage/backup/point-in-time/service-terms";
import { isBackedUpOn } from "@aether/core/internal/storage/backup/sets/machine/disks";
import { mayReadSystem } from "@aether/core/internal/maintenance/rollout/state";
import type { World } from "@aether/core/internal/kernel/world";
import { mayReadBundle } from "@aether/core/internal/maintenance/agent-upgrade/kind";
import { incomingAt } from "@aether/core/internal/migration/vm/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { artifactsOf } from "@aether/core/internal/workloads/spec/artifacts";
import { sendProblem } from "../../base/http/problem.ts";
import { rowRefusal } from "../../cluster/agent-sessions/admission.ts";
import type { ServeArtifact } from "../../cluster/agent-sessions/listener.ts";
import { readInTurns } from "./read-in-turns.ts";
import type { ArtifactService } from "./service.ts";
import { SystemBlocks } from "./system-blocks.ts";
import { listStandbysOn } from "@aether/core/internal/storage/standby/state";

const agentsMax = 16;
const stalledMs = 30_000;

/** Never rejects. */
export async function sendArtifact(
  service: Pick<ArtifactService, "folder" | "recheck">,
  digest: string,
  req: IncomingMessage,
  res: ServerResponse,
): Promise<void> {
  const bytes = await service.folder.sizeOf(digest).catch(() => undefined);
  if (bytes === undefined) return sendProblem(res, reject("not_found", "it has no copy", "ask another member"));
  const range = parseRange(req.headers.range, bytes);
  const { start, end } = range ?? { start: 0, end: bytes - 1 };
  if (start > end) res.writeHead(416, { "content-range": `bytes */${bytes}` }).end();
  else {
    res.setTimeout(stalledMs, () => res.destroy());
    res.writeHead(range === null ? 200 : 206, {
      "content-type": "application/octet-stream",
      "content-length": end - start + 1,
      "accept-ranges": "bytes",
      ...(range && { "content-range": `bytes ${start}-${end}/${bytes}` }),
    });
    await sendRange(service.folder.fileOf(digest), start, end, res).catch(() => res.destroy());
  }
  service.recheck(digest);
}

async function sendRange(path: string, start: number, end: number, res: ServerResponse): Promise<void> {
  const file = await open(path);
  try {
    await pipeline(Readable.from(readInTurns(file, start, end), { objectMode: false }), res);
  } finally {
    await file.close();
  }
}

/** Both ends included. Null for anything but one range of bytes, which a server may ignore (RFC 9110, 14.2). */
export function parseRange(header: string | undefined, bytes: number): { readonly start: number; readonly end: number } | null {
  const [, first = "", last = ""] = /^bytes=(\d*)-(\d*)$/i.exec(header ?? "") ?? [];
  if (first === "") return last === "" ? null : { start: Math.max(0, bytes - Number(last)), end: bytes - 1 };
  return { start: Number(first), end: Math.min(last === "" ? Infinity : Number(last), bytes - 1) };
}

export function artifactsForAgents(service: ArtifactService, clusterId: string): ServeArtifact {
  const { store, clock } = service.parts;
  const systems = new SystemBlocks(service);
  let sending = 0;
  return (agent, req, res) => {
    const [digest = "", entry] = req.url?.slice(agentArtifactsPath.length).split("/") ?? [];
    if (
      agent.clusterId !== clusterId ||
      clock() >= agent.until ||
      rowRefusal(store.world.get(agents, agent.name)?.row, agent) !== null
    )
      return sendProblem(res, reject("unauthenticated", `the certificate of node ${agent.name} is outdated or revoked`));
    if (
      ![isPlacedOn, isBackedUpOn, isRestoredOn, mayReadSystem, mayReadBundle, mayReadRoleBlob].some((mayRead) =>
        mayRead(store.world, agent.name, digest),
      )
    )
      return sendProblem(res, reject("forbidden", `no placement on node ${agent.name} names it`));
    if (sending >= agentsMax) return sendProblem(res, reject("too_many", `it serves ${sending} other downloads`));
    sending++;
    const sent = entry === undefined ? sendArtifact(service, digest, req, res) : systems.send(digest, entry, req, res);
    void sent.finally(() => sending--);
  };
}

/**
 * Whether a placement on the node, or one that migrates to it, names the artifact. It asks the agent's view, so the agent can read exactly
 * what it is told to run.
 */
const isPlacedOn = (world: World, agent: string, digest: string): boolean =>
  [...world.by(placements, "node", agent), ...incomingAt(world, agent)].some(({ row }) => {
    const shown = placementView.render(row, agentFeatureLevel, world);
    return shown?.wanted === "running" && artifactsOf(shown.template).some((file) => file.digest === digest);
  }) ||
  isLoadedAheadOn(world, agent, digest) ||
  isForStandbyOn(world, agent, digest);

const isForStandbyOn = (world: World, agent: string, digest: string): boolean =>
  listStandbysOn(world, agent).some(({ row }) => artifactsOf(row.instance.template).some((file) => file.digest === digest));

const isLoadedAheadOn = (world: World, agent: string, digest: string): boolean =>
  world
    .by(successors, "node", agent)
    .some(({ row }) => row.incarnation === world.get(agents, agent)?.row.incarnation && row.inputs?.artifacts.includes(digest));
