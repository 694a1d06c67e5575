/** Carries a connection of a migration from its source to its target, where the two nodes cannot reach each other. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { migrationPeer } from "@aether/core/internal/migration/vm/state";
import { recordLimits } from "@aether/core/internal/workloads/placement/machine-record";
import type { WebSocket } from "ws";
import {
  endWithFault,
  firstFrame,
  keepAlive,
  migrationPurposes,
  type MigrationOrder,
} from "../../agent/workloads/streams/hop.ts";
import { rowRefusal } from "../../cluster/agent-sessions/admission.ts";
import type { AgentCertificate } from "../../cluster/agent-sessions/ports.ts";
import { splice } from "../exec/splice.ts";
import { volumeMigrationPeer } from "@aether/core/internal/migration/volume/state";

export interface RelayParts {
  /** An agent dials the member that sent it its view, so these rows are new enough. */
  readonly store: { readonly world: World };
  readonly clusterId: string;
  /** Opens a stream to a node's agent. */
  readonly reach: (node: string) => Promise<WebSocket | null>;
}

const orderMs = 5_000;
/** For one agent: two migrations with the most disks, and their other connections. */
const connectionsMax = 2 * (recordLimits.disks + 3);

export function relayMigrations({ store, clusterId, reach }: RelayParts): (agent: AgentCertificate, ws: WebSocket) => void {
  const open = new Map<WebSocket, string>();
  const relay = async (agent: AgentCertificate, source: WebSocket): Promise<Rejection | null> => {
    if ([...open.values()].filter((name) => name === agent.name).length > connectionsMax)
      return reject("too_many", `${agent.name} has ${connectionsMax} connections of migrations at this member`);
    const { migration, purpose } = ((await firstFrame(source, orderMs)) ?? {}) as Partial<MigrationOrder>;
    if (typeof migration !== "string" || !migrationPurposes.some((each) => each === purpose))
      return reject("invalid", "this is no migration's order");
    const isKnown = agent.clusterId === clusterId && rowRefusal(store.world.get(agents, agent.name)?.row, agent) === null;
    const node = isKnown
      ? (migrationPeer(store.world, agent.name, migration) ?? volumeMigrationPeer(store.world, agent.name, migration))
      : undefined;
    if (node === undefined) return reject("not_found", `${agent.name} is the source of no such migration`);
    const target = await reach(node);
    if (target === null) return reject("not_ready", `${node} does not answer`);
    target.send(JSON.stringify({ t: "migration", migration, purpose }));
    await splice(source, target);
    return null;
  };
  return (agent, ws) => {
    open.set(keepAlive(ws), agent.name);
    ws.once("close", () => open.delete(ws));
    relay(agent, ws).then(
      (refusal) => refusal && endWithFault(ws, refusal),
      () => ws.terminate(),
    );
  };
}
