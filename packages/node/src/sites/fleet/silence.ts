/** Every member fetches the others' heartbeats, and the leader records the sites that have stopped sending them. */
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds } from "@aether/core/internal/kernel/controller";
import { RecordSilentSites, silentAtOnce } from "@aether/core/internal/sites/fleet/commands";
import { latestOf } from "@aether/core/internal/sites/fleet/order";
import { silentMs } from "@aether/core/internal/sites/fleet/protocol";
import { siteReports, sites } from "@aether/core/internal/sites/fleet/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Heartbeats } from "./heartbeats.ts";

const everyMs = 5_000;

export const heartbeatController = (heartbeats: Heartbeats, forget: (site: string) => void): NodeController => ({
  name: "site-heartbeats",
  runsOn: "member",
  gapMs: everyMs,
  start: ({ world, wake }) => ({
    async reconcile(wakeup) {
      for (const name of changedIds(wakeup, sites.name)) if (world.get(sites, name) === undefined) forget(name);
      if (world.count(sites) === 0) return [];
      wake();
      await heartbeats.fetch();
      return [];
    },
  }),
});

export const silenceController = (heartbeats: Pick<Heartbeats, "of" | "fetch">): NodeController => ({
  name: "site-silence",
  gapMs: everyMs,
  start({ world, wake }) {
    /** The sites that report over the network, each with the time before which it cannot be silent. Only those that are due are read. */
    const dueAt = new Map<string, number>();
    // Sites could not report while there was no leader, so a new one gives each the whole time again.
    let firstDueAt: number | undefined;
    return {
      async reconcile(wakeup, now): Promise<readonly Command[]> {
        firstDueAt ??= now + silentMs;
        const changed = wakeup.sweep ? Array.from(world.all(siteReports), ({ id }) => id) : changedIds(wakeup, siteReports.name);
        for (const name of changed) dueAt.set(name, firstDueAt);
        if (dueAt.size === 0) return [];
        wake();
        await heartbeats.fetch();
        const silent = [];
        for (const [name, at] of dueAt) {
          if (at > now) continue;
          const row = world.get(siteReports, name)?.row;
          const latest = latestOf(world, name, heartbeats.of(name));
          if (latest === undefined || row?.via !== "network" || row.isSilent) dueAt.delete(name);
          else if (now > latest.asOf + silentMs) silent.push({ name, position: latest.position, asOf: latest.asOf });
          else dueAt.set(name, latest.asOf + silentMs);
        }
        const batches = Map.groupBy(silent, (_site, at) => Math.floor(at / silentAtOnce));
        return Array.from(batches.values(), (batch) => RecordSilentSites.of("all", { sites: batch }));
      },
    };
  },
});
