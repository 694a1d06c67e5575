import type { Stored, World } from "../../kernel/world.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { restorableSpans } from "../backup/point-in-time/spans.ts";
import { isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import { volumes } from "../volume/state.ts";
import type { LogState } from "./events.ts";
import type { DatabaseShown } from "./shapes.ts";
import type { DatabaseRow } from "./state.ts";
import { showStandby } from "../failover/standby-status.ts";

export function showDatabase(world: World, { id, row }: Stored<DatabaseRow>, now: number): DatabaseShown {
  const volume = world.get(volumes, id);
  const standby = volume && showStandby(world, volume);
  return {
    id,
    ...fullNameField(world, id),
    ...row.database,
    workload: row.workload ?? workloadOfVolume(world, id),
    node: row.node,
    tenant: volume?.row.tenant ?? null,
    obstacle: row.obstacle,
    windowMs: row.terms?.windowMs ?? null,
    log: showLog(world, id, row),
    needsBase: row.terms === null ? null : row.needsBase,
    spans: restorableSpans(world, id, now),
    ...(standby && { standby }),
  };
}

function showLog(world: World, id: string, { terms, log, node, incarnation }: DatabaseRow): LogState {
  if (terms === null) return { kind: "off" };
  // Its node reports only after the first copy, and after a switchover the last report is that of the former node.
  if (log.kind === "stopped" && usersOfVolume(world, id).some((user) => isReady(world, user)))
    return { kind: "behind", why: "the server has just started, and its first copy is still to come" };
  const isUnknown = log.kind === "copying" && !isResponding(world, node, incarnation);
  return isUnknown ? { kind: "behind", why: `${node} does not answer` } : log;
}
