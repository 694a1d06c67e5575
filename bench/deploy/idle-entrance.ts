/**
 * The part `entrance`: what an entrance spends while nobody visits it, without routes and with 300. Each route has had one visitor, so
 * that it has counters. Its service has no instance, so that the agent does nothing but follow its proxy and answer the members.
 */
import { hasHaproxy, hostOf, Site, type Entrance } from "@aether/cli/internal/delivery/deploy/testing/site";
import { get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { commandOf, withOwnBuild, type Build } from "../builds.ts";
import { cpuMsOf, listProxyProcesses } from "../process-costs.ts";
import { pause, report, type Stage } from "../stage.ts";
import { sum } from "../statistics.ts";
import type { IdleEntrance } from "./tables.ts";

const routeCount = 300;
/** The members read the counters of 300 routes in two rounds of 10 s. A route counts as idle from its second reading. */
const passMs = 20_000;

export async function measureIdleEntrances(stage: Stage): Promise<readonly IdleEntrance[]> {
  if (!hasHaproxy) throw new Error("haproxy is not installed; npm run test:tools fetches it");
  const figures: IdleEntrance[] = [];
  for (const build of withOwnBuild(stage.options.builds)) figures.push(...(await measureBuild(stage, build)));
  return figures;
}

async function measureBuild(stage: Stage, { name, program }: Build): Promise<readonly IdleEntrance[]> {
  const site = stage.watch(new Site(100));
  site.operator.command = commandOf(program);
  await site.form();
  const measure = async (routes: number): Promise<readonly IdleEntrance[]> => {
    report(`${name} rests with ${routes} routes`);
    await pause(routes === 0 ? passMs / 2 : 2 * passMs);
    // The third entrance has the same proxy as the first.
    const shares = site.entrances.slice(0, 2).map((entrance) => measureShares(site, entrance, stage.options.quick ? 1 : 3));
    return (await Promise.all(shares)).map((each) => ({ build: name, routes, ...each }));
  };
  const empty = await measure(0);
  await addRoutes(site);
  const full = await measure(routeCount);
  await stage.end(site);
  return [...empty, ...full];
}

async function addRoutes(site: Site): Promise<void> {
  const services = Array.from({ length: routeCount }, (_, at) => `site${at}`);
  const ids: string[] = [];
  for (const service of services) ids.push(await site.deploy(service, { version: 1, instances: 0 }));
  for (const id of ids) await site.reaches(id, "completed");
  for (const service of services)
    await Promise.all(site.entrances.map(({ port }) => get({ port, headers: { host: hostOf(service) } })));
}

async function measureShares(site: Site, { node, proxy }: Entrance, passes: number) {
  const percentOf = async (pids: readonly number[]): Promise<number> => {
    const before = sum(pids.map(cpuMsOf));
    await pause(passes * passMs);
    return (100 * (sum(pids.map(cpuMsOf)) - before)) / (passes * passMs);
  };
  const agent = await site.agentOf(node);
  const proxies = listProxyProcesses(site.proxyOf(node)!.pid);
  const [agentPercent, proxyPercent] = await Promise.all([percentOf([agent]), percentOf(proxies)]);
  return { proxy, agentPercent, proxyPercent };
}
