/** Saved results as text: each part's tables for `npm run bench -- show`, and the summaries that `page` writes into docs/evidence.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { agentsBlock } from "./agents/tables.ts";
import { auctionsBlock } from "./auctions/tables.ts";
import { addressesBlock, namesBlock } from "./names/tables.ts";
import { networkBlock } from "./network/tables.ts";
import { postgresBlock } from "./postgres/tables.ts";
import { fencingBlock } from "./fencing/tables.ts";
import { loadResult, type PartName, type PointsData, type Results, type Saved } from "./results.ts";
import { machinesBlock } from "./machines/tables.ts";
import { rolloutsBlock } from "./rollouts/tables.ts";
import { nomadBlock } from "./nomad/tables.ts";
import { operatorBlock } from "./kubernetes/tables.ts";
import { secretsBlock } from "./secrets/tables.ts";
import { startupBlock } from "./startup/tables.ts";
import {
  backupTable,
  bringBackTable,
  cloudsTable,
  costTable,
  failoverTable,
  growthTable,
  guardsTable,
  listsTable,
  memoryTable,
  rateTable,
  residentLine,
  restartTable,
  snapshotTable,
} from "./table.ts";
import { summaryBlock, type Measured } from "./summary.ts";
import { dashboardBlock } from "./dashboard/tables.ts";
import { deployBlock, idleEntrancesBlock } from "./deploy/tables.ts";
import { scalingBlock } from "./scaling/tables.ts";
import { sitesBlock } from "./sites/tables.ts";
import { telemetryBlock } from "./telemetry/tables.ts";
import { bundlesBlock } from "./bundles/tables.ts";
import { migrationBlock } from "./migration/tables.ts";
import { volumeMigrationBlock } from "./migration/volume-tables.ts";
import { machineBackupsBlock } from "./machine-backups/tables.ts";
import { archivesBlock, manyFilesBlock } from "./small-files/tables.ts";
import { volumesBlock } from "./volumes/tables.ts";
import { fairnessBlock } from "./fairness/tables.ts";
import { waitsBlock, waitsSummaryBlock } from "./waits/tables.ts";

export const evidencePage = join(import.meta.dirname, "../docs/evidence.md");

const begin = (name: string): string => `<!-- measured: ${name} -->`;
const end = "<!-- /measured -->";

/** The tables of each part. */
const blocks: { readonly [P in PartName]: (data: Results[P]) => string } = {
  commits: (data) => pointsBlock(data, true),
  reads: (data) => pointsBlock(data, false),
  lists: listsTable,
  agents: agentsBlock,
  auctions: auctionsBlock,
  machines: machinesBlock,
  rollouts: rolloutsBlock,
  startup: startupBlock,
  secrets: secretsBlock,
  nomad: nomadBlock,
  "waits-deployments": waitsBlock,
  "waits-process": waitsBlock,
  "waits-upgrade": waitsBlock,
  "waits-hosts": waitsBlock,
  "waits-local": waitsBlock,
  compose: waitsBlock,
  fairness: fairnessBlock,
  sites: sitesBlock,
  operator: operatorBlock,
  telemetry: telemetryBlock,
  fencing: fencingBlock,
  names: namesBlock,
  addresses: addressesBlock,
  postgres: postgresBlock,
  network: networkBlock,
  volumes: volumesBlock,
  vmbackup: machineBackupsBlock,
  migration: migrationBlock,
  volumecopy: volumeMigrationBlock,
  manyfiles: manyFilesBlock,
  archives: archivesBlock,
  bundles: bundlesBlock,
  entrance: idleEntrancesBlock,
  deploy: deployBlock,
  scaling: scalingBlock,
  dashboard: dashboardBlock,
  failover: failoverTable,
  restart: restartTable,
  memory: memoryTable,
  growth: growthTable,
  snapshot: snapshotTable,
  replay: ({ lines }) => ["```", ...lines, "```"].join("\n"),
  backup: backupTable,
  restore: bringBackTable,
  clouds: cloudsTable,
  guards: guardsTable,
};
export const partNames = Object.keys(blocks) as readonly PartName[];

function pointsBlock(data: PointsData, written: boolean): string {
  const spent = written ? "Spent per 1,000 commits, leader / others:" : "CPU spent per 1,000 reads, leader / others:";
  const resident = written ? [`Resident at the end, per member: ${residentLine(data)}.`] : [];
  return [rateTable(data), spent, costTable(data, written), ...resident].join("\n\n");
}

function origin({ command, commit, when, tookSeconds, quick, machine }: Saved<unknown>): string {
  const caution = quick ? ", **a quick look only**" : "";
  const made = `\`${command}\` at commit ${commit} on ${when.slice(0, 10)}, ${Math.round(tookSeconds)} s${caution}.`;
  return `${made} Machine: ${machine}.`;
}

/** The tables of one part, below the command, commit and machine that they are from. */
export function partBlock<P extends PartName>(part: P, saved: Saved<Results[P]> | undefined): string {
  if (saved === undefined) return `Not measured yet: \`npm run bench -- ${part}\`.`;
  return [origin(saved), blocks[part](saved.data)].join("\n\n");
}

/** Replaces every named block of the page; throws when a block of the page has no text or an end is missing. */
export function withBlocks(page: string, texts: Readonly<Record<string, string>>): string {
  return page.replaceAll(
    /<!-- measured: ([a-z-]+) -->([\s\S]*?)(<!-- \/measured -->|(?=<!-- measured:)|$)/g,
    (_, name, __, close) => {
      const text = texts[name as string];
      if (text === undefined || close !== end) throw new Error(`the page's block "${name}" is unknown or has no end`);
      return `${begin(name as string)}\n\n${text}\n\n${end}`;
    },
  );
}

export function readMeasured(folder: string): Measured {
  return Object.fromEntries(partNames.map((part) => [part, loadResult(folder, part)]));
}

export function summaries(measured: Measured): Readonly<Record<string, string>> {
  return {
    waits: waitsSummaryBlock(measured),
    nomad: measured.nomad === undefined ? partBlock("nomad", undefined) : nomadBlock(measured.nomad.data),
    etcd: summaryBlock(measured),
  };
}

/** Writes the page's summaries from the results in `folder`. */
export function writePage(folder: string): void {
  writeFileSync(evidencePage, withBlocks(readFileSync(evidencePage, "utf8"), summaries(readMeasured(folder))));
  console.error(`wrote ${relative(".", evidencePage)}`);
}
