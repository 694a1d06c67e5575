/** Blue-green releases under load, and the share that a split really gives. */
import { Agent } from "node:http";
import { text } from "node:stream/consumers";
import type { HistoryAnswer } from "@aether/cli/internal/base/context/api";
import { Load, readAnswer, send } from "@aether/cli/internal/delivery/deploy/testing/load";
import { hostOf, type Entrance, type Site } from "@aether/cli/internal/delivery/deploy/testing/site";
import { sideHeader } from "@aether/core/internal/delivery/routing/plan";
import { pause, report } from "../stage.ts";
import { splitPercent, type Releases, type Share } from "./tables.ts";

const agent = new Agent({ keepAlive: true, timeout: 30_000 });

async function versionAt({ node, port }: Entrance, service: string, headers = {}): Promise<number> {
  const answer = await send({ agent, port, headers: { host: hostOf(service), ...headers } }).then(text, String);
  const version = readAnswer(answer)?.version;
  if (version === undefined) throw new Error(`${service} at ${node} has answered: ${answer}`);
  return version;
}

export async function measureReleases(site: Site, count: number): Promise<Releases> {
  const deployment = 'strategy = "blue-green"\ngate = true\nhold = "0s"\nhealthy_for = "0s"';
  const deploy = (version: number) => site.deploy("web", { version, deployment, instances: 1, checkMs: 100 });
  await site.reaches(await site.deploy("web", { version: 0, instances: 1, deployment: 'healthy_for = "0s"' }), "completed");
  const load = new Load("web", site.entrances, { perSecond: 200, longMs: 200 });
  const switchMs = new Array<number>();
  const confirmedMs = new Array<number>();
  const releaseMs = new Array<number>();
  try {
    for (let version = 1; version <= count; version++) {
      if (version % 10 === 1) report(`release ${version}`);
      const began = performance.now();
      const id = await deploy(version);
      await site.reaches(id, "waiting");
      // The first answers of a new process are slow, which is not the switch's doing.
      for (const entrance of site.entrances) await versionAt(entrance, "web", { [sideHeader]: "candidate" });
      const [{ index }, ...answeredAt] = await Promise.all([
        site.steer(id, "promote"),
        ...site.entrances.map((entrance) => firstAnswerOf(version, entrance)),
      ]);
      const { timeline } = await site.reaches(id, "completed");
      releaseMs.push(performance.now() - began);
      const { entries } = await site.call<HistoryAnswer>("GET", `/v1/history/routing/web?from=${index}`);
      const orderedAt = entries.find(({ events }) => events.some(({ type }) => type === "RoutingSet"))?.at ?? Number.NaN;
      switchMs.push(Math.max(...answeredAt) - orderedAt);
      confirmedMs.push((timeline.find(({ what }) => what === "holding")?.at ?? Number.NaN) - orderedAt);
    }
  } finally {
    await load.end();
  }
  const lost = load.exchanges.filter((each) => each.lost !== undefined);
  for (const each of lost.slice(0, 10)) report(`lost: ${JSON.stringify(each)}`);
  return { switchMs, confirmedMs, releaseMs, requests: load.exchanges.length, lost: lost.length };
}

async function firstAnswerOf(version: number, entrance: Entrance): Promise<number> {
  for (const end = Date.now() + 30_000; Date.now() < end; await pause(1))
    if ((await versionAt(entrance, "web")) === version) return Date.now();
  throw new Error(`${entrance.node} has not switched to release ${version}`);
}

export async function measureShares(site: Site, requests: number): Promise<readonly Share[]> {
  const deployment = `strategy = "canary"\nhealthy_for = "0s"\nevaluate_every = "1h"\nsteps = [{ percent = ${splitPercent}, observe = "1h" }]`;
  await site.reaches(await site.deploy("split", { version: 1, deployment, instances: 1 }), "completed");
  const id = await site.deploy("split", { version: 2, deployment, instances: 1 });
  await site.reaches(id, "observing");
  const shares = [];
  for (const entrance of site.entrances.slice(0, 2)) {
    report(`split: ${entrance.proxy}`);
    let asked = 0;
    let candidate = 0;
    const client = async (): Promise<void> => {
      while (asked++ < requests) if ((await versionAt(entrance, "split")) === 2) candidate++;
    };
    await Promise.all(Array.from({ length: 16 }, client));
    shares.push({ proxy: entrance.proxy, requests, candidate });
  }
  await site.steer(id, "rollback");
  await site.reaches(id, "rolled-back");
  return shares;
}
