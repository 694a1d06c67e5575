/** Agents die, alone and together with the leader. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { pause } from "../stage.ts";
import { highest, lowest } from "../statistics.ts";
import type { BenchHost } from "./bench-host.ts";
import type { Detection, Move, Storm } from "./figures.ts";
import type { Fleet } from "./fleet.ts";
import { cpuUntil, inParallel } from "./meters.ts";

export type Verdict = "suspected" | "lost";

export const victims = 20;
const detectionMsMax = 120_000;

/** Kills agents now. The times are those of the log's entries, so the rows are read only once a second. */
export async function detection(fleet: Fleet, until: Verdict): Promise<Detection> {
  const killed = fleet.kill(victims);
  const killedAt = Date.now();
  const seen = { suspected: new Map<BenchHost, number>(), lost: new Map<BenchHost, number>() };
  while (killed.some((host) => !seen[until].has(host) && !seen.lost.has(host))) {
    if (Date.now() - killedAt > detectionMsMax)
      throw new Error(`only ${seen[until].size} of ${killed.length} killed agents were ${until}`);
    await pause(1_000);
    await inParallel(killed, async (host) => {
      const { row, at } = await fleet.rowOf(host);
      if (row.contact === "suspected" || row.contact === "lost") seen[row.contact].set(host, at - killedAt);
    });
  }
  return { suspectedMs: [...seen.suspected.values()], lostMs: [...seen.lost.values()] };
}

/** An ordinary change of leader: only its own agents lose their sessions. It stays dead. */
export async function leaderDeath(fleet: Fleet, place: number): Promise<Move> {
  const address = fleet.addresses[place]!;
  const began = performance.now();
  const agents = fleet.hosts.filter(({ member }) => member === address).length;
  await fleet.cluster.signal(place, "SIGKILL");
  await fleet.confirmed(began, address);
  return {
    ofLeader: true,
    agents,
    confirmedMs: performance.now() - began,
    leasesLapsed: fleet.hosts.filter((host) => host.lapsed(began)).length,
  };
}

/** The leader stays dead. A process of its own writes all the while, so a busy load cannot falsify the commits' times. */
export async function storm(fleet: Fleet): Promise<Storm> {
  const { cluster, hosts } = fleet;
  const before = await fleet.leader();
  const survivors = cluster.pids.toSpliced(before.place, 1);
  const probe = await cluster.probe(50);
  const delay = monitorEventLoopDelay();
  delay.enable();
  try {
    const began = performance.now();
    const killedAt = Date.now();
    const dying = [detection(fleet, "suspected"), cluster.signal(before.place, "SIGKILL")] as const;
    for (const host of hosts) {
      host.faults.length = 0;
      host.cut();
    }
    const back = fleet.confirmed(began).then(
      () => performance.now() - began,
      () => null,
    );
    const [confirmedMs, cpu, detected] = await Promise.all([
      back,
      Promise.all([process.pid, ...survivors].map((pid) => cpuUntil(pid, back))),
      ...dying,
    ]);
    // A write of the kill's own milliseconds may still have reached the old leader.
    const writes = probe.samples.filter(({ asked }) => asked > killedAt + 100);
    const resumedAt = lowest(writes.map(({ acknowledged }) => acknowledged));
    let wronglySuspected = 0;
    await inParallel(hosts, async (host) => {
      if ((await fleet.rowOf(host)).row.contactIndex > before.applied) wronglySuspected += 1;
    });
    return {
      ...detected,
      agents: hosts.length,
      dials: Object.fromEntries(
        [
          ...Map.groupBy(
            hosts.flatMap(({ faults }) => faults),
            String,
          ),
        ].map(([why, all]) => [why, all.length]),
      ),
      elections: (await fleet.leader()).term - before.term,
      firstCommitMs: resumedAt - killedAt,
      slowestCommitMs: highest(
        writes.filter(({ asked }) => asked > resumedAt).map(({ asked, acknowledged }) => acknowledged - asked),
      ),
      confirmedMs,
      cpu,
      loadStallMs: delay.max / 1e6,
      wronglySuspected,
      leasesLapsed: hosts.filter((host) => host.lapsed(began)).length,
    };
  } finally {
    delay.disable();
    await probe.stop();
  }
}
