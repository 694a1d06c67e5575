/** Copies the services' load histories from the leader to every member's disk, so that forecasts outlast a change of leader and a restart. */
import * as Schema from "effect/Schema";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { minuteMs } from "@aether/core/internal/delivery/scaling/history";
import { Histories, historiesPerRequest } from "@aether/core/internal/delivery/scaling/routes";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { scalingServices } from "./controller.ts";
import { historyKey, type HistoryStore } from "./history-store.ts";

/** The body of the leader's answer. Undefined on the leader itself, and when it gives none. */
export type AskLeader = (method: "GET" | "POST", path: string, body?: unknown) => Promise<unknown>;

const savedMinutes = 5;
const isHistories = Schema.is(Histories);

export const historyController = (
  store: HistoryStore,
  askLeader: AskLeader,
  onFault: (error: Error) => void,
): NodeController => ({
  name: "scaling-history",
  runsOn: "member",
  gapMs: 1_000,
  start({ world, wakeIn }) {
    let copiedAt = -Infinity;
    let pass = Promise.resolve();
    let kept = "";

    async function keep(now: number): Promise<void> {
      const keys = scalingServices(world).map(historyKey);
      if (keys.join() !== kept) {
        await store.keepOnly(new Set(keys));
        kept = keys.join();
        copiedAt = -Infinity;
      }
      if (keys.length === 0) return;
      if (now - copiedAt >= minuteMs) {
        copiedAt = now;
        for (let at = 0; at < keys.length; at += historiesPerRequest) await copy(keys.slice(at, at + historiesPerRequest));
        await store.save(savedMinutes).catch(onFault);
      }
      wakeIn(copiedAt + minuteMs - now);
    }

    async function copy(keys: readonly string[]): Promise<void> {
      const own = await Promise.all(keys.map((key) => store.open(key)));
      const wanted = keys.map((key, at) => ({ key, from: (own[at]?.newest ?? 0) + 1 }));
      const answer = await askLeader("POST", apiPaths.scaling.histories, { wanted });
      if (isHistories(answer)) for (const [at, series] of answer.histories.entries()) own[at]?.merge(series);
    }

    return {
      async reconcile(_wakeup, now) {
        await (pass = keep(now));
        return [];
      },
      stop: () => pass.then(() => store.save(1)).catch(onFault),
    };
  },
});
