import type { Stored, World } from "../../kernel/world.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { restorableSpans } from "../backup/point-in-time/spans.ts";
import { isResponding } from "../failover/volume-failover.ts";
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
    node: row.node,
    tenant: volume?.row.tenant ?? null,
    obstacle: row.obstacle,
    windowMs: row.terms?.windowMs ?? null,
    log: showLog(world, row),
    needsBase: row.terms === null ? null : row.needsBase,
    spans: restorableSpans(world, id, now),
    ...(standby && { standby }),
  };
}

function showLog(world: World, { terms, log, node, incarnation }: DatabaseRow): LogState {
  if (terms === null) return { kind: "off" };
  const isUnknown = log.kind === "copying" && !isResponding(world, node, incarnation);
  return isUnknown ? { kind: "behind", why: `${node} does not answer` } : log;
}
