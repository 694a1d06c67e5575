/** The tables of `aether node disk`. */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { contentTitles, sumBytes, type ContentKind } from "@aether/core/internal/monitoring/disk-contents/protocol";
import type { DiskContents, Measurement, Part } from "@aether/core/internal/monitoring/disk-contents/routes";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

export type NodeDisks = { readonly node: string } & Pick<Measurement, "disks" | "faults">;
type Disk = { readonly node: string } & DiskContents;

export function renderOverview(nodes: readonly NodeDisks[], columns: Shell["columns"]): string {
  const disks = listDisks(nodes);
  if (disks[0] === undefined) return "no node was measured\n";
  return `${renderTable(diskColumns, disks, false, columns)}for the parts, and how to free them: aether node disk ${disks[0].node}\n`;
}

export function renderParts(nodes: readonly NodeDisks[], columns: Shell["columns"]): string {
  const tables = listDisks(nodes).map((disk) => {
    const { node, path, isPool, usedBytes, totalBytes, freeBytes, parts } = disk;
    const space = `${bytesText(usedBytes)} of ${bytesText(totalBytes)} used, ${bytesText(freeBytes)} free`;
    // Files that share their blocks count once on the disk, so the parts can add up to more than is used.
    const rest = {
      kind: isPool ? "snapshots and other data" : "the system and other files",
      bytes: Math.max(0, usedBytes - sumBytes(parts)),
    };
    const title = isPool ? path : `the disk of ${path}`;
    return `${node}, ${printable(title)}: ${space}\n${renderTable(partColumns, [...parts, rest], false, columns)}`;
  });
  return tables.join("\n");
}

const listDisks = (nodes: readonly NodeDisks[]): readonly Disk[] =>
  nodes
    .flatMap(({ node, disks }) => disks.map((disk) => ({ node, ...disk })))
    .toSorted((a, b) => percentUsed(b) - percentUsed(a));

/** As `df` counts: without the blocks that only root may use. */
const percentUsed = ({ usedBytes, freeBytes }: Disk): number => Math.ceil((100 * usedBytes) / Math.max(1, usedBytes + freeBytes));

function formatPart({ kind, name }: Part): string {
  const title = Object.hasOwn(contentTitles, kind) ? contentTitles[kind as ContentKind] : kind;
  return printable(name === undefined ? title : `${title}: ${name}`);
}

const diskColumns: readonly Column<Disk>[] = [
  { title: "NODE", cell: ({ node, device, isPool }) => (isPool ? `${node} (${printable(device)})` : node) },
  { title: "USED", cell: (disk) => `${percentUsed(disk)} %`, right: true },
  { title: "FREE", cell: ({ freeBytes }) => bytesText(freeBytes), right: true },
  { title: "AETHER", cell: ({ parts }) => bytesText(sumBytes(parts)), right: true },
  {
    title: "CAN BE FREED",
    cell: ({ parts }) => bytesText(sumBytes(parts.filter(({ toFree }) => toFree !== undefined))),
    right: true,
  },
  {
    title: "LARGEST",
    cell: ({ parts: [part] }) => (part ? `${formatPart(part)} (${bytesText(part.bytes)})` : "-"),
    long: "wrap",
  },
];

const partColumns: readonly Column<Part>[] = [
  { title: "SIZE", cell: ({ bytes }) => bytesText(bytes), right: true },
  { title: "WHAT", cell: formatPart },
  { title: "TO FREE IT", cell: ({ toFree = "" }) => printable(toFree) },
];
