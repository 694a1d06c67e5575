import { isDeepStrictEqual } from "node:util";
import type { ShownRefusal } from "@aether/core/internal/network/status/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { hasHomeNode } from "@aether/core/internal/workloads/spec/node-folders";
import { isTiedToNode } from "@aether/core/internal/workloads/spec/lease";
import { readTarget } from "../exec/instances.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { formatRefusals } from "../../base/placement/refusals.ts";
import { causeText, instanceColumns, reasonsText, statusText } from "../../base/placement/text.ts";
import { readUsage, usageColumns } from "../../base/placement/usage.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { printable } from "../../base/terminal/printable.ts";
import { deferredNote, powerCutText } from "./machine-change.ts";
import { formatNics } from "./nic-text.ts";
import { factLines, specFacts } from "./spec-text.ts";
import { withWorkloads } from "./with-workloads.ts";
import { shownName, splitEnding } from "@aether/core/internal/workloads/names/words";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";

const earlierShown = 3;

/** `aether workload show NAME`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const isJson = call.output === "json";
    const isRedrawn = call.switched("watch") && shell.outIsTerminal && !isJson;
    const { name } = await readTarget(api, call.arg("workload"), shell);
    for await (const { now, before } of poll(shell, () => readWorkload(api, name))) {
      // Usage changes all the time, so only a change of the workload itself prints another block.
      if (!isRedrawn && isDeepStrictEqual(now, before)) continue;
      const measured = { ...(await withUsage(api, now)), ...(await readRefusals(api, name)) };
      if (isJson) shell.out(`${JSON.stringify(measured)}\n`);
      else {
        const separator = before === undefined ? "" : "\n";
        shell.out((isRedrawn ? clearScreen : separator) + render(measured, shell, call.output === "wide"));
      }
      if (!call.switched("watch")) break;
    }
    return exit.done;
  });

/** Adds each instance's usage: null where the cluster is too old to report it. */
async function withUsage(api: Api, workload: WorkloadShown) {
  const isRunning = workload.instances.some(({ state }) => state === "running");
  const rows = isRunning ? await orNull(readUsage(api, { workload: workload.name })) : null;
  const usages = new Map(rows?.map(({ placement, usage }) => [placement, usage]));
  return { ...workload, instances: workload.instances.map((one) => ({ ...one, usage: usages.get(one.placement) ?? null })) };
}

/** Nothing where there are none, or the cluster is too old to count them. They are an addition, so they need no quorum. */
async function readRefusals(api: Api, workload: string): Promise<{ readonly refusals?: readonly ShownRefusal[] }> {
  const answer = await orNull(clientOf(api).privateNetwork.refusals({ query: { workload, consistency: "stale" } }));
  return answer === null || answer.refusals.length === 0 ? {} : { refusals: answer.refusals };
}

type Measured = Awaited<ReturnType<typeof withUsage>> & Awaited<ReturnType<typeof readRefusals>>;

const volumeColumns: readonly Column<WorkloadShown["volumes"][number]>[] = [
  {
    title: "VOLUME",
    cell: ({ id, fullName = id, deleting }) => (deleting ? `${fullName} (being deleted)` : fullName),
    long: "cut",
  },
  { title: "NODE", cell: ({ node }) => node },
  { title: "DRIVER", cell: ({ driver }) => driver },
  { title: "SIZE", cell: ({ sizeBytes }) => volumeSizeText(sizeBytes), right: true },
];

const overdueText = ", overdue: the run before has not ended";

/** What the instances do when their node loses contact. They are named only where they differ. */
function cutOffText({ name, fullName = name, spec, instances }: WorkloadShown): string {
  const isBound = hasHomeNode(spec) || spec.type === "daemon" || isTiedToNode(spec.template);
  const texts = {
    stop: `stops with its node's lease${spec.template.failoverMs === undefined ? "" : ", and fails over"}`,
    run: isBound ? "runs on" : "runs on, and moves only when a fence device or a person has proven its node off",
  };
  const groups = Map.groupBy(instances, ({ whenCutOff: now, whenCutOffAfterRestart: next }) =>
    now === undefined
      ? ""
      : `${texts[now]}${next === undefined ? "" : ` (to make it ${next}: aether workload restart ${fullName})`}`,
  );
  return groupText(groups);
}

/** Whether the machines can migrate live. They are named only where they differ. */
export function migrationText({ spec: { onDrain }, instances }: WorkloadShown): string {
  const groups = Map.groupBy(instances, ({ migration, state }) => {
    if (migration === undefined || state !== "running") return "";
    const { operation, blocker, fault, holdsUpDrain, rootDisk } = migration;
    const stop = `stops it${rootDisk === "lost" ? ", and its root disk is lost" : ""}`;
    if (operation !== null) return `under way; see: aether operation show ${operation}`;
    if (blocker !== null) return `not possible: ${blocker}; a drain ${holdsUpDrain ? "waits" : stop}`;
    const lastFailure = fault === null ? "" : `; the last one has failed: ${fault}`;
    if (onDrain === "stop") return `possible, but a drain ${stop}${lastFailure}`;
    if (holdsUpDrain) return `possible${lastFailure}`;
    return `possible; if it fails, a drain ${stop}${lastFailure}`;
  });
  return groupText(groups);
}

function stoppedText({ name, fullName = name, stoppedInstances = [] }: WorkloadShown): string {
  const [first, second] = stoppedInstances;
  if (first === undefined) return "";
  const toStart = second === undefined ? `${fullName}${splitEnding(first).ending}` : fullName;
  return `${stoppedInstances.join(", ")} (next: aether workload start ${toStart})`;
}

function groupText(groups: Map<string, WorkloadShown["instances"]>): string {
  groups.delete("");
  return Array.from(groups, ([text, all]) =>
    groups.size === 1 ? text : `${all.map((one) => one.name).join(", ")}: ${text}`,
  ).join("; ");
}

function render(workload: Measured, shell: Shell, wide: boolean): string {
  const { name, state, ready, desired, waiting, nextRunAt, instances, earlier, volumes } = workload;
  const unenforced = [...new Set(instances.flatMap((instance) => instance.unenforced))];
  const facts = factLines({
    stopped: stoppedText(workload),
    workload: shownName(name, workload.fullName),
    id: shownName(name, workload.fullName) === name ? "" : name,
    state: workload.type === "job" || desired === 0 ? state : `${state}, ${ready} of ${desired} ready`,
    ...(waiting && { waiting: reasonsText(waiting), retry: waiting.retry }),
    "last run": state === "scheduled" ? (workload.outcome ?? "") : "",
    "next run": nextRunAt === null ? "" : `${momentText(nextRunAt)} UTC${workload.overdueSince === undefined ? "" : overdueText}`,
    revision: String(workload.revision),
    ...specFacts(workload.spec),
    "if cut off": cutOffText(workload),
    "root disk": workload.rootDisks?.map(({ instance, node }) => `${instance} on ${node}, not backed up`).join("; ") ?? "",
    attached:
      workload.attachedVolumes?.map(({ id: standaloneName, instance }) => `volume ${standaloneName} to ${instance}`).join(", ") ??
      "",
    migration: migrationText(workload),
  });
  const notes = [
    ...instances.filter((one) => causeText(one) !== "").map((one) => `${one.name} on ${one.node}: ${statusText(one)}\n`),
    ...earlier
      .slice(0, earlierShown)
      .map((one) => `earlier: ${one.name} on ${one.node}, ${momentText(one.since)}, ${statusText(one)}\n`),
    ...instances.filter((one) => one.isUpdateDeferred === true).map((one) => `${deferredNote(one)}\n`),
    ...[...instances, ...earlier.slice(0, earlierShown)].flatMap((one) =>
      one.powerCuts === undefined ? [] : `${powerCutText(one.name, printable(one.powerCuts.why))}\n`,
    ),
    ...volumes.flatMap(({ id, fullName = id, fault }) =>
      fault === undefined ? [] : `volume ${fullName}: ${printable(fault)}\n`,
    ),
    unenforced.length === 0 ? "" : `limits that a node reserves but cannot enforce: ${unenforced.join(", ")}\n`,
  ];
  const table = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string =>
    rows.length === 0 ? "" : renderTable(columns, rows, wide, shell.columns);
  const usageTable: readonly Column<(typeof instances)[number]>[] = [
    { title: "USED BY", cell: (one) => shownName(one.name, one.fullName), long: "cut" },
    ...usageColumns,
  ];
  const nics = instances.flatMap((one) =>
    [one.nic ?? [], one.furtherNics ?? []].flat().map((nic) => ({ ...nic, instance: one.name })),
  );
  const measured = instances.filter(({ usage }) => usage !== null);
  const tables = [
    table(instanceColumns(instances, shell.paint), instances),
    formatNics(nics, shell),
    table(usageTable, measured),
    table(volumeColumns, volumes),
    formatRefusals(workload.refusals ?? [], wide, shell.columns),
  ];
  return [facts, ...tables, notes.join("")].filter((part) => part !== "").join("\n");
}
