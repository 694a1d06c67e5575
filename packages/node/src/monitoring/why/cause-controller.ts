/** Has the leader explain each alert once, while the log still has its beginning, and keep the chain in the alert's row. */
import type { Identity } from "@aether/core/internal/kernel/event";
import { qualified } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import { ExplainAlert } from "@aether/core/internal/monitoring/alert/commands";
import { firingAlerts, type Alert } from "@aether/core/internal/monitoring/alert/state";
import { showFinding } from "@aether/core/internal/monitoring/finding/list";
import { maySeeThing } from "@aether/core/internal/monitoring/finding/visibility";
import type { Question } from "@aether/core/internal/monitoring/why/explain";
import { tenants } from "@aether/core/internal/workloads/tenant/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { LogSource } from "./read-back.ts";

/** By then the neighbours of a failure have reported too, and a short failure has ended. */
const settleMs = 20_000;

const episodeOf = ({ id, row }: Alert): string => `${id} ${row.since}`;

export const causeController = (store: LogSource, trafficOf: Question["trafficOf"]): NodeController => ({
  name: "causes",
  // Each pass may read the log, so a storm of alerts is explained slowly.
  gapMs: 2_000,
  auditsItself: true,
  start({ world, wake, wakeIn }) {
    let tried = new Set<string>();
    return {
      async reconcile(_wakeup, now) {
        const unexplained = firingAlerts(world).filter(({ row }) => row.cause === undefined);
        tried = new Set(unexplained.map(episodeOf).filter((episode) => tried.has(episode)));
        const [alert] = unexplained.filter((each) => !tried.has(episodeOf(each))).toSorted((a, b) => a.row.since - b.row.since);
        if (alert === undefined) return [];
        const { since } = alert.row;
        if (now < since + settleMs) {
          wakeIn(since + settleMs - now);
          return [];
        }
        tried.add(episodeOf(alert));
        wake();
        const { findKeptCause } = await import("./answer-why.ts");
        const cause = await findKeptCause(store, {
          thing: `alert/${alert.id}`,
          caller: readerOf(alert, store.world),
          now,
          trafficOf,
        });
        return cause === undefined ? [] : [ExplainAlert.of(alert.id, { since, cause })];
      },
    };
  },
});

/** A tenant's people read the cause of their own findings, so it must hold only what they may know. */
function readerOf(alert: Alert, world: World): Identity {
  const { thing } = showFinding(alert);
  // No person's name has a colon, so this reader has nobody's scope.
  const viewerOf = (tenant?: string): Identity => ({ name: qualified("aether:why", tenant), role: "viewer" });
  return (
    Array.from(world.all(tenants), ({ id }) => viewerOf(id)).find((viewer) => maySeeThing(world, viewer, thing)) ?? viewerOf()
  );
}
