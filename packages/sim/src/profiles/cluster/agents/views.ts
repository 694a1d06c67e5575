/** What each agent should see at each index: a scan of the committed rows, without the product's indexes and renderers. */
import { agentAddressOf, agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { generations } from "@aether/core/internal/cluster/generation/state";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import type { World } from "@aether/core/internal/kernel/world";
import { members } from "@aether/core/internal/cluster/member/state";
import type { View } from "@aether/node/internal/agent/ports";
import { jobs } from "@aether/node/internal/cluster/agent-sessions/testing/job-noun";

const refusal = "needs a newer agent";
const toJsonLine = (things: object): string => canonicalJson(things).replaceAll(/\n */g, "");

/** The things of these nouns are left out: other rules check them, or their effects. */
const uncomparedNouns = new Set([
  "placement",
  "successor",
  "pinned-image",
  "volume",
  "volume-job",
  "entrance",
  "routing",
  "endpoint",
  "operation-target",
  "node-system",
  "node-facts",
  "migration",
  "volume-migration",
  "database",
  "standby",
  "cluster",
  "network-node",
  "network-address",
]);

const isCompared = ([thing]: readonly [string, unknown]): boolean => !uncomparedNouns.has(thing.slice(0, thing.indexOf("/")));

export const formatView = ({ things, refused }: View): string =>
  toJsonLine(
    Object.fromEntries([...Object.entries(things).filter(isCompared), ...refused.map((thing) => [thing, refusal] as const)]),
  );

export class ExpectedViews {
  readonly #changes = new Map<string, { readonly index: number; readonly text: string }[]>();

  /** `world` has just applied the entry `index`. */
  scan(world: World, index: number): void {
    const common: Record<string, unknown> = {};
    for (const { id, row } of world.all(generations)) common[`generation/${id}`] = { settled: row.settled };
    for (const { id, row } of world.all(members))
      if (row.address !== null && !row.left)
        common[`node/${id}`] = { address: row.address, agentAddresses: [agentAddressOf(row.address)] };
    const allJobs = [...world.all(jobs)];
    for (const { id: name, row: own } of world.all(agents)) {
      const things = { ...common };
      things[`agent/${name}`] = {
        ...own.profile,
        duty: own.duty,
        carries: ["joining", "on-duty"].includes(own.duty) || own.evacuating,
        since: own.since.index,
        boot: own.report?.stamp.boot ?? null,
        ...(own.handover !== null && { handover: true }),
        ...(own.report?.state.warnings?.some((each) => each.name === "name-shared") === true && { shared: true }),
        ...(own.report?.state.watchdog && { watchdog: own.report.state.watchdog }),
      };
      for (const { id, row } of allJobs)
        if (row.node === name) things[`job/${id}`] = row.needs > agentFeatureLevel ? refusal : row.text;
      const changes = this.#changes.get(name) ?? [];
      const text = toJsonLine(things);
      if (changes.at(-1)?.text !== text) this.#changes.set(name, [...changes, { index, text }]);
    }
  }

  at(name: string, index: number): string {
    return this.#changes.get(name)?.findLast((change) => change.index <= index)?.text ?? "{}";
  }

  /** Whether the view of `index` is also the right one at `since` or later. */
  isCurrent(name: string, index: number, since: number): boolean {
    const text = this.at(name, index);
    const later = this.#changes.get(name)?.filter((change) => change.index > since) ?? [];
    return this.at(name, since) === text || later.some((change) => change.text === text);
  }
}
