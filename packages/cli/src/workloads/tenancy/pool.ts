/** `aether pool set|list|show|remove`. */
import { GroupName } from "@aether/core/internal/kernel/labels";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import { Pool } from "@aether/core/internal/workloads/pool/events";
import { defaultPool, rebalanceRules } from "@aether/core/internal/workloads/pool/state";
import type { PoolImpact, PoolShown, PoolSummary } from "@aether/core/internal/workloads/pool/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { confirmDisplacement } from "../../base/nodes/displacement.ts";
import { labelsText, parseLabel } from "../../base/nodes/profile.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { parseDuration } from "../../base/terminal/parse.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { factLines } from "../workload/spec-text.ts";
import { withWorkloads } from "../workload/with-workloads.ts";
import { conditional, parseName, orNew, parseList, parseNumber, withFlags, type FieldFlags } from "./change.ts";
import { usageColumns } from "./usage.ts";

const parsePercent = (text: string): number => parseNumber(text.replace(/ ?%$/, ""));

const ruleFlags: FieldFlags<Pool> = {
  selector: ["selector", (text) => Object.fromEntries(parseList(text).map(parseLabel))],
  cpuOvercommit: ["cpu-overcommit", parseNumber],
  memoryOvercommit: ["memory-overcommit", parseNumber],
  balloonOvercommit: ["balloon-overcommit", parseNumber],
  hostReservePercent: ["host-reserve", parsePercent],
  weights: ["weights", parseWeights],
  preemption: ["preemption", (text) => text === "on"],
  biddersMax: ["max-bidders", parseNumber],
  fenceAfterMs: ["fence-after", parseDelay],
  fenceGuardNodes: ["fence-guard-nodes", parseNumber],
  fenceGuardPercent: ["fence-guard-percent", parsePercent],
  whenCutOff: ["when-cut-off", (text) => text],
  rebalanceEveryMs: ["rebalance-every", parseInterval],
  rebalanceMovesMax: ["rebalance-moves", parseNumber],
  rebalanceGainMin: ["rebalance-gain", parseNumber],
};

export const set: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = parseName(call, GroupName);
    const before = await readPool(api, name).catch(orNew);
    const rules = withFlags(call, before?.rules ?? defaultPool, Pool.fields, ruleFlags);
    const impact = await confirmImpact(api, rules.selector, call, shell);
    const { changed } = await clientOf(api).pools.set(name, { ...conditional(call, before), body: rules });
    const pool = await readPool(api, name);
    const empty = pool.nodes === 0 ? `; to add one: aether node label NODE --pool ${name}` : "";
    printResult(
      call,
      shell,
      { ...pool, changed, impact },
      `pool ${name} is ${changed ? "set" : "unchanged"}, with ${counted(pool.nodes, "node")}${empty}`,
    );
    return exit.done;
  });

export const remove: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = parseName(call, GroupName);
    const before = await readPool(api, name);
    const impact = await confirmImpact(api, {}, call, shell);
    const { index } = await clientOf(api).pools.remove(name, conditional(call, before));
    const nodes = (await readPool(api, name).catch(orNew))?.nodes ?? 0;
    const words =
      nodes === 0 ? `pool ${name} is removed` : `pool ${name} has the default rules again, and keeps ${counted(nodes, "node")}`;
    printResult(call, shell, { name, index, nodes, impact }, words);
    return exit.done;
  });

const columns: readonly Column<PoolSummary>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "NODES", cell: ({ nodes }) => String(nodes), right: true },
  ...usageColumns<PoolSummary>(({ reserved }) => reserved),
  { title: "PREEMPTION", cell: ({ rules }) => (rules.preemption ? "on" : "off"), wide: true },
  { title: "SELECTOR", cell: ({ rules }) => labelsText(rules.selector), long: "cut" },
];

export const list: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const answer = await clientOf(api).pools.list();
    printResult(call, shell, answer, renderTable(columns, answer.pools, call.output === "wide", shell.columns).trimEnd());
    return exit.done;
  });

type PoolNode = PoolShown["members"][number];
const nodeColumns: readonly Column<PoolNode>[] = [
  { title: "RESERVED ON", cell: ({ name }) => name },
  ...usageColumns<PoolNode>(({ reserved }) => reserved),
];

const cutOffTexts = { auto: "", stop: "stop when they are cut off", run: "run on when they are cut off" };

export const show: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const pool = await readPool(api, parseName(call, GroupName));
    const { name, version, rules, members, reserved } = pool;
    const facts = factLines({
      pool: `${name} (${version === 0 ? "default rules" : `version ${version}`})`,
      selector: labelsText(rules.selector),
      overcommit: `cpu ${rules.cpuOvercommit}, memory ${rules.memoryOvercommit}, with a balloon ${rules.balloonOvercommit}`,
      reserve: `${rules.hostReservePercent} % of each host`,
      weights: `cpu ${rules.weights.cpu}, memory ${rules.weights.memory}, disk ${rules.weights.disk}`,
      preemption: rules.preemption ? "on" : "off",
      bidders: `at most ${rules.biddersMax}`,
      fences: `${humanDuration(rules.fenceAfterMs)} after a node is suspected`,
      guard: `no fence while at least ${counted(rules.fenceGuardNodes, "node")} and more than ${rules.fenceGuardPercent} % are silent`,
      singletons: cutOffTexts[rules.whenCutOff ?? "auto"],
      rebalance: rebalanceText(rules),
    });
    const rows = [...members, { name: counted(members.length, "node"), reserved }];
    printResult(call, shell, pool, `${facts}\n${renderTable(nodeColumns, rows, false, shell.columns).trimEnd()}`);
    return exit.done;
  });

const readPool = (api: Api, name: string): Promise<PoolShown> => clientOf(api).pools.get(name);

function parseDelay(text: string): number {
  const ms = parseDuration(text);
  if (ms === null) throw usage("--fence-after takes a duration of at most 24h", "for example --fence-after 2m");
  return ms;
}

function parseInterval(text: string): number | undefined {
  const ms = text === "off" ? undefined : parseDurationMs(text);
  if (ms !== undefined && !(ms >= 60_000 && ms <= 7 * 86_400_000))
    throw usage("--rebalance-every takes a duration from 1m to 7d, or off", "for example --rebalance-every 15m");
  return ms;
}

function rebalanceText(rules: Pool): string {
  const { everyMs, movesMax, gainMin } = rebalanceRules(rules);
  return everyMs === undefined
    ? ""
    : `every ${humanDuration(everyMs)}, at most ${counted(movesMax, "migration")} with a gain of ${gainMin}`;
}

function parseWeights(text: string): unknown {
  const [cpu, memory, disk, ...more] = parseList(text).map(parseNumber);
  if (disk === undefined || more.length > 0) throw usage("--weights takes three numbers", "for example --weights 40,40,20");
  return { cpu, memory, disk };
}

/** Asks the cluster which running instances this selector would displace and, if there are any, asks the user to confirm. */
async function confirmImpact(api: Api, selector: Pool["selector"], call: Invocation, shell: Shell): Promise<PoolImpact> {
  const impact = await clientOf(api).pools.impact(call.arg("name"), { body: { selector } });
  await confirmDisplacement(impact, call, shell);
  return impact;
}
