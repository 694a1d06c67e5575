/** Starts the daemon's list of controllers on a simulated node. */
import type { LeaderDutiesOptions } from "@aether/node/controllers/leader-duties";
import { makeLog } from "@aether/node/process/log";
import { clusterId, clusterName } from "../world/names.ts";
import type { Running } from "./node.ts";
import type { StartParts } from "./start.ts";

export function startControllers(parts: StartParts, running: Running): void {
  const { cluster, node, clock } = parts;
  const { world } = cluster;
  const { store, driver, endpoint } = running;
  const line = (text: string): void => {
    if (text.includes(" membership ")) world.tell(node.name, text.slice(text.indexOf(" membership ") + 1));
  };
  const options: LeaderDutiesOptions = {
    cluster: { id: clusterId, name: clusterName },
    node: node.name,
    member: { store, driver, member: running.member },
    // Real signatures hold chance of their own; nothing here reads them.
    signer: { certificate: "simulated", sign: (statement) => `signed ${statement.length} bytes` },
    checkpoints: { entries: 40, ms: 5_000 },
    log: makeLog(line, () => new Date(0)),
    now: () => clock.now(),
    heardAgoMs: (id) => {
      const at = endpoint.heardAt.get(id);
      return at === undefined ? null : world.now - at;
    },
    heard: () => node.heard,
    own: () => ({ uptimeMs: node.uptimeMs }),
    settledMs: cluster.plan.upgrade?.settledMs ?? Infinity,
    clock: { now: () => clock.wall(), offMs: null, sound: new Set() },
  };
  if ("makeLeaderDuties" in node.build) return pollDuties(parts, node.build as PollingBuild, options);
  node.build.startControllers({
    ...options,
    registry: node.build.registry,
    timers: clock,
    onError: (error) => cluster.failed(error),
  });
}

/** Releases before 0.3.0 have no runner: their daemon polls the leader's duties. */
interface PollingBuild {
  makeLeaderDuties(options: LeaderDutiesOptions): { observeRole(): void; look(): Promise<void> };
}

const pollMs = 200;

function pollDuties({ cluster, process }: StartParts, build: PollingBuild, options: LeaderDutiesOptions): void {
  const duties = build.makeLeaderDuties(options);
  let busy = false;
  const look = (): void => {
    cluster.world.after(pollMs, process, "look", look);
    duties.observeRole();
    if (busy) return;
    busy = true;
    duties
      .look()
      .catch((error: unknown) => cluster.failed(error))
      .finally(() => (busy = false));
  };
  look();
}
