/**
 * Plans, host deployments and nodes' systems for people. Drift is what was changed locally on a node. It and the systems' labels come from
 * nodes, so all of it passes `printable`.
 */
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type {
  NodeSystemAnswer,
  RolloutAnswer,
  RolloutPlanAnswer,
  RolloutSummary,
} from "@aether/core/internal/maintenance/rollout/show";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

/** How many entries of a list are shown without -o wide. */
const listedMax = 20;

const lines = (all: readonly string[]): string => all.map((line) => `${printable(line)}\n`).join("");
const more = (count: number): string[] => (count > 0 ? [`  and ${count} more; -o wide shows all`] : []);

function section(title: string, entries: readonly (readonly string[])[], wide: boolean): string {
  const shown = wide ? entries : entries.slice(0, listedMax);
  return entries.length === 0 ? "" : `\n${lines([title, ...shown.flat(), ...more(entries.length - shown.length)])}`;
}

const driftLines = ({ node, drift, driftCount }: Pick<NodeSystemAnswer, "node" | "drift" | "driftCount">): string[] => [
  ...drift.map((line) => `  ${node}: ${line}`),
  ...(driftCount > drift.length ? [`  ${node}: and ${driftCount - drift.length} more`] : []),
];

/** One line for each reason, since many nodes tend to share one. */
function refusalLines(targets: RolloutPlanAnswer["waves"][number], wide: boolean): readonly (readonly string[])[] {
  const refusing = targets.filter(({ refusal }) => refusal !== null);
  return Array.from(
    Map.groupBy(refusing, ({ refusal }) => refusal),
    ([refusal, all]) => {
      const names = (wide ? all : all.slice(0, listedMax)).map(({ node }) => node);
      return [`  ${names.join(" ")}${all.length > names.length ? ` and ${all.length - names.length} more` : ""}: ${refusal}`];
    },
  );
}

/** One line for each workload, since a daemon is on every node. */
function downLines(targets: RolloutPlanAnswer["waves"][number], wide: boolean): readonly (readonly string[])[] {
  const all = targets.flatMap(({ node, down }) => down.map((instance) => ({ node, instance })));
  return Array.from(Map.groupBy(all, ({ instance }) => instance.split(".")[0]).values(), (ofOne) => {
    const named = (wide ? ofOne : ofOne.slice(0, 5)).map(({ node, instance }) => `${instance} on ${node}`);
    return [`  ${named.join(", ")}${ofOne.length > named.length ? ` and ${ofOne.length - named.length} more` : ""}`];
  });
}

export function formatPlan(plan: RolloutPlanAnswer, wide: boolean, columns: number): string {
  const { deployment, direction, system, policy, waves, current, leftOut, noWayBack, blocker, digest } = plan;
  const targets = waves.flat();
  // The table has one row for the nodes of a wave that go from the same system to the same system.
  const groups = waves.flatMap((wave, at) =>
    Array.from(Map.groupBy(wave, ({ from, to }) => `${from?.id} ${to.id}`).values(), (nodes) => ({ wave: at + 1, nodes })),
  );
  const table: readonly Column<(typeof groups)[number]>[] = [
    { title: "WAVE", cell: ({ wave }) => String(wave), right: true },
    { title: "FROM", cell: ({ nodes }) => printable(nodes[0]?.from?.label ?? "unknown") },
    { title: "TO", cell: ({ nodes }) => printable(nodes[0]?.to.label ?? "") },
    { title: "COUNT", cell: ({ nodes }) => String(nodes.length), right: true },
    { title: "NODES", cell: ({ nodes }) => nodes.map(({ node }) => node).join(" "), long: "cut" },
  ];
  const pace = [
    `at most ${policy.maxUnavailable} unavailable`,
    ...(policy.soakMs > 0 && waves.length > 1 ? [`soak ${spanText(policy.soakMs)}`] : []),
    ...policy.windows.map((window) => `window ${window}`),
  ];
  const summary = `${counted(targets.length, "node")} to change, ${current} unchanged, ${leftOut.length} left out`;
  return [
    lines([`${deployment} ${direction === "back" ? "back from" : "to"} ${system.label}: ${summary}`]),
    targets.length === 0 ? "" : `${lines([pace.join("; ")])}\n${renderTable(table, groups, wide, columns)}`,
    section("instances that will be down while their node is drained:", downLines(targets, wide), wide),
    section(
      "these will wait to protect a service:",
      targets.flatMap(({ node, protects }) => (protects === undefined ? [] : [[`  ${node}: ${protects}`]])),
      wide,
    ),
    section("local changes that will be lost (drift):", targets.filter(({ driftCount }) => driftCount > 0).map(driftLines), wide),
    section(
      "these will refuse it, which stops the rollout; fix them, or: aether node pin NODE",
      refusalLines(targets, wide),
      wide,
    ),
    section(
      "left out:",
      leftOut.map(({ node, why }) => [`  ${node}: ${why}`]),
      wide,
    ),
    targets.length === 0 || noWayBack === null ? "" : `\nNO WAY BACK: ${noWayBack}. A node that fails is left drained.\n`,
    blocker === null ? "" : `\n${lines([`it cannot start now: ${blocker.message}`, `hint: ${blocker.hint}`])}`,
    digest === null ? "" : `\ndigest ${digest}\n`,
  ].join("");
}

/** What a person must know or do next, or nothing. */
export function formatState({ name, state, blocker, current, total }: RolloutSummary): readonly string[] {
  if (blocker !== null) return [`its rollout cannot start: ${blocker.message}`, `hint: ${blocker.hint}`];
  if (state === "requested") return ["its rollout is about to start"];
  if (state === "rolling" || state === "following") return [];
  return [
    `nothing starts by itself; to roll it out${current === total ? " to nodes that come later" : ""}: aether rollout start ${name}`,
  ];
}

const countsText = ({ current, total, pinned, drifted }: RolloutSummary): string =>
  `${current} of ${counted(total, "node")} current${pinned > 0 ? `, ${pinned} pinned` : ""}${drifted > 0 ? `, ${drifted} with drift` : ""}`;

const nodeColumns: readonly Column<NodeSystemAnswer>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "RUNS", cell: ({ running }) => printable(running?.label ?? "unknown") },
  { title: "DESIRED", cell: ({ desired }) => printable(desired?.label ?? "-") },
  { title: "PREVIOUS", cell: ({ previous }) => printable(previous?.label ?? "-"), spare: 1 },
  { title: "NOTES", cell: (node) => printable(listNotes(node).join("; ")), long: "wrap" },
];

const listNotes = ({ pin, trialUntil, attempts, refusal }: NodeSystemAnswer): readonly string[] => [
  ...(pin === null ? [] : [`pinned by ${pin.by}${pin.reason === "" ? "" : `: ${pin.reason}`}`]),
  ...(trialUntil === null ? [] : [`on trial until ${momentText(trialUntil)}`]),
  ...(attempts > 0 && trialUntil === null ? [counted(attempts, "failed trial")] : []),
  ...(refusal === null ? [] : [refusal]),
];

/** Lists the nodes that have notes or are behind. During a rollout the latter are left to the picture of its operation. */
export function formatDeployment(rollout: RolloutAnswer, wide: boolean, columns: number): string {
  const { name, system, state, nodes } = rollout;
  const isBehind = ({ desired, running }: NodeSystemAnswer) =>
    state !== "rolling" && desired !== null && desired.id !== running?.id;
  const notable = wide ? nodes : nodes.filter((node) => isBehind(node) || listNotes(node).length > 0);
  const shown = wide ? notable : notable.slice(0, listedMax);
  return [
    lines([`${name}: ${system.label}; ${countsText(rollout)}`, ...formatState(rollout)]),
    shown.length === 0 ? "" : `\n${renderTable(nodeColumns, shown, wide, columns)}${lines(more(notable.length - shown.length))}`,
    section("drift:", nodes.filter(({ driftCount }) => driftCount > 0).map(driftLines), wide),
  ].join("");
}

/** For `aether node show`. An empty value has no line. */
export function describeSystem(node: NodeSystemAnswer): Record<string, string> {
  const { deployment, running, desired, previous, drift, driftCount } = node;
  const behind = desired === null || desired.id === running?.id ? "" : `; it should run ${desired.label}`;
  return {
    system: deployment === null ? "" : `${running?.label ?? "unknown"}${behind} (host deployment ${deployment})`,
    previous: previous?.label ?? "",
    rollout: listNotes(node).join("; "),
    drift: someOf(drift, 3, driftCount),
  };
}
