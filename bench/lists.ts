/** What ten readers who each list 100,000 settings do to the leader. */
import { Agent } from "node:https";
import { fill } from "./fill.ts";
import type { BenchCluster } from "./load.ts";
import { residentMiB } from "./process-costs.ts";
import type { ListsData } from "./results.ts";
import { pause, report, type Stage } from "./stage.ts";

const readers = 10;
/** With the thresholds they stay within the limit. */
const rowsWanted = 99_990;
const pingEveryMs = 5;

/** One cluster after the other, so that neither takes time from the other. */
export async function measureLists(stage: Stage): Promise<ListsData> {
  const rows = stage.options.quick ? 20_000 : rowsWanted;
  const rounds = stage.options.quick ? 1 : 3;
  const sides: ListsData["sides"][number][] = [];
  for await (const { name, cluster } of stage.oneByOne()) {
    await fill({ name, cluster }, { events: rows, keys: rows });
    await pause(5_000);
    const leader = await cluster.leader();
    const quiet = await watched(cluster, leader, () => pause(5_000));
    let leaderChanges = 0;
    const runs: Awaited<ReturnType<typeof watched>>[] = [];
    for (let round = 0; round < rounds; round++) {
      const asked = await cluster.leader();
      runs.push(await watched(cluster, asked, () => Promise.all(Array.from({ length: readers }, () => cluster.listAll(asked)))));
      if ((await cluster.leader()) !== asked) leaderChanges++;
      report(`${name}: round ${round + 1} of ${rounds}`);
    }
    const most = (field: keyof typeof quiet): number => Math.max(...runs.map((run) => run[field]));
    sides.push({
      name,
      quietMs: quiet.stallMs,
      stallMs: most("stallMs"),
      tookMs: most("tookMs"),
      residentMiB: most("residentMiB"),
      leaderChanges,
    });
  }
  return { rows, readers, rounds, sides };
}

/** The longest wait for a trivial answer of the member during `work`, over a connection that is open already, and its peak memory. */
async function watched(cluster: BenchCluster, place: number, work: () => Promise<unknown>) {
  const agent = new Agent({ keepAlive: true });
  await cluster.ping(place, agent);
  const seen = { stallMs: 0, residentMiB: 0, tookMs: 0 };
  const began = performance.now();
  const watch = async (): Promise<void> => {
    while (seen.tookMs === 0) {
      const asked = performance.now();
      if (!(await cluster.ping(place, agent))) throw new Error("the leader does not answer");
      seen.stallMs = Math.max(seen.stallMs, performance.now() - asked);
      seen.residentMiB = Math.max(seen.residentMiB, residentMiB(cluster.pids[place] ?? 0));
      await pause(pingEveryMs);
    }
  };
  await Promise.all([work().finally(() => (seen.tookMs = performance.now() - began)), watch()]).finally(() => agent.destroy());
  return seen;
}
