/** A hub of three real members, and simulated sites that send real summaries, each over a TLS connection of its own. */
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { heartbeatMs, silentMs } from "@aether/core/internal/sites/fleet/protocol";
import type { SiteListed } from "@aether/core/internal/sites/fleet/routes";
import { sideBySide } from "@aether/cli/internal/base/provider/concurrency";
import { postSummary } from "@aether/node/internal/sites/fleet/post";
import { SimulatedSite } from "@aether/node/internal/sites/fleet/testing/simulated-site";
import { eventually } from "@aether/node/internal/testing/cluster-harness";
import type { AetherCluster } from "../aether-cluster.ts";
import { ask, type ClientFiles } from "../member-http.ts";
import { cpuMsOf, residentMiB } from "../process-costs.ts";
import { pause, report, type Stage } from "../stage.ts";
import type { SitesData, SitesPoint } from "./tables.ts";

const atOnce = 32;

export async function measureSites(stage: Stage): Promise<SitesData> {
  const cluster = await stage.aether(undefined, undefined, true);
  const { quick } = stage.options;
  const fleet = new Fleet(cluster, await cluster.harness.material("operator", "bench"));
  try {
    const points = new Array<SitesPoint>();
    const sizes = quick ? [0, 150] : [0, 500, 1_000];
    const most = quick ? 300 : 2_000;
    for (const size of sizes) {
      await fleet.growTo(size);
      points.push(await measurePoint(fleet, quick));
    }
    await fleet.growTo(most);
    const burst = await measureBurst(fleet);
    // After this time the rows alone would call the sites silent, so the answers rest on the heartbeats that the members have shared.
    const [last] = await Promise.all([measurePoint(fleet, quick), pause(quick ? 0 : silentMs)]);
    return { points: [...points, last], burst, lostWithLeader: await killLeader(fleet) };
  } finally {
    fleet.stop();
    await stage.end(cluster);
  }
}

class Fleet {
  readonly cluster: AetherCluster;
  readonly sites: SimulatedSite[] = [];
  retries = 0;
  readonly #operator: ClientFiles;
  readonly #timers: NodeJS.Timeout[] = [];
  #isStopped = false;

  constructor(cluster: AetherCluster, operator: ClientFiles) {
    this.cluster = cluster;
    this.#operator = operator;
  }

  #addressOf = (place: number): string => this.cluster.harness.nodes[place % 3]?.address ?? "";

  async growTo(size: number): Promise<void> {
    report(`  ${size} sites`);
    const places = Array.from({ length: size - this.sites.length }, (_, at) => this.sites.length + at);
    this.sites.push(...places.map((place) => new SimulatedSite(`shop-${place}`)));
    const add = async (place: number): Promise<void> => {
      const site = this.sites[place] as SimulatedSite;
      const added = await ask(this.#addressOf(place), this.#operator, "PUT", `/v1/sites/${site.name}`, {
        envelope: site.seal(null),
      });
      if (added?.status !== 200) throw new Error(`${site.name} was not added: ${JSON.stringify(added)}`);
      site.index++;
      await this.send(place);
      // The golden ratio spreads any number of sites evenly over the interval.
      const beat = (): void => void this.send(place);
      const begin = (): void => void (beat(), this.#timers.push(setInterval(beat, heartbeatMs)));
      this.#timers.push(setTimeout(begin, ((place * 0.618_034) % 1) * heartbeatMs));
    };
    await sideBySide(places, add, atOnce);
  }

  /** As a site does, it turns to the next member until one takes the summary. */
  async send(place: number): Promise<void> {
    const site = this.sites[place] as SimulatedSite;
    for (let turn = place; !this.#isStopped; turn++, this.retries++) {
      const answer = await postSummary(agentAddressOf(this.#addressOf(turn)), this.#operator.ca, site.seal(Date.now()));
      if (!("fault" in answer) && !answer.isStale) return;
      if (turn - place >= 100) throw new Error(`the hub takes nothing of ${site.name}: ${JSON.stringify(answer)}`);
      await pause(200);
    }
  }

  /** Undefined while that member gives no list. */
  async list(place: number): Promise<readonly SiteListed[] | undefined> {
    const answer = await ask(this.#addressOf(place), this.#operator, "GET", "/v1/sites");
    return answer?.status === 200 ? (answer.body as { readonly sites: readonly SiteListed[] }).sites : undefined;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timers.forEach(clearTimeout);
  }
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

async function measurePoint(fleet: Fleet, quick: boolean): Promise<SitesPoint> {
  const { cluster, sites } = fleet;
  const windowMs = quick ? heartbeatMs / 3 : heartbeatMs;
  const applied = async (): Promise<number> => (await cluster.facts(0))?.applied ?? Number.NaN;
  // Members that have just started still compile, and the first point is taken from all others.
  const warmUpMs = sites.length === 0 ? 30_000 : 5_000;
  await pause(quick ? 2_000 : warmUpMs);
  const from = await applied();
  const before = cluster.pids.map(cpuMsOf);
  await pause(windowMs);
  const cpuPercent = cluster.pids.map((pid, at) => (100 * (cpuMsOf(pid) - (before[at] ?? 0))) / windowMs);
  const entries = (await applied()) - from;
  const listMs = new Array<number>();
  const changeMs = new Array<number>();
  for (let round = 0; round < (quick ? 5 : 30); round++) {
    listMs.push(await timed(() => fleet.list(round)));
    const place = (round * 37) % Math.max(1, sites.length);
    const site = sites[place];
    const text = `round ${round} of ${sites.length}`;
    if (site === undefined) continue;
    site.change({ health: "warning", reasons: [{ severity: "warning", text }] });
    const isListed = async () =>
      (await fleet.list(place + 1))?.some(({ summary }) => summary?.reasons[0]?.text === text) || undefined;
    changeMs.push(await timed(() => fleet.send(place).then(() => eventually("the change is listed", 60_000, isListed))));
  }
  return { sites: sites.length, cpuPercent, residentMiB: cluster.pids.map(residentMiB), entries, listMs, changeMs };
}

async function measureBurst(fleet: Fleet): Promise<SitesData["burst"]> {
  const before = fleet.retries;
  const { sites } = fleet;
  for (const site of sites) site.change({ phase: "degraded" });
  const areListed = async () => (await fleet.list(0))?.every(({ summary }) => summary?.phase === "degraded") || undefined;
  // The sites share this process, which cannot make more handshakes at a time.
  const sendAll = () => sideBySide([...sites.keys()], (place) => fleet.send(place), 4 * atOnce);
  const ms = await timed(() => sendAll().then(() => eventually("all changes are listed", 120_000, areListed)));
  return { ms, retries: fleet.retries - before };
}

async function killLeader(fleet: Fleet): Promise<number> {
  const leader = await fleet.cluster.leader();
  await fleet.cluster.signal(leader, "SIGKILL");
  const lists = await Promise.all([1, 2].map((ahead) => eventually("a member lists", 60_000, () => fleet.list(leader + ahead))));
  return Math.max(...lists.map((sites) => sites.filter(({ contact }) => contact !== "reporting").length));
}
