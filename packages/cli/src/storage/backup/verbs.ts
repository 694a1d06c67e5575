/** The commands of backups and snapshots, for every kind of subject. */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkedSnapshot, withBackups } from "./api.ts";
import { restore } from "./restore.ts";
import type { Listing, Row, Subject, SubjectKind } from "./subject.ts";
import { carryOut } from "./work.ts";

export const verbs = { createBackup, listBackups, showBackup, verify, createSnapshot, listSnapshots, removeSnapshot, restore };
export type Verb = keyof typeof verbs;

export const bindVerbs =
  <S extends Subject>(kind: SubjectKind<S>) =>
  (verb: Verb): Run =>
    withBackups(async (session) => verbs[verb](kind, await kind.open(session)));

async function createBackup<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  await carryOut(subject, "backup", await kind.backUp(subject));
}

async function listBackups<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  const listing = await kind.listBackups(subject);
  const advice = listing.mayBeStale === true ? "; --refresh reads the repository" : "";
  printListing(subject, listing, "ID", listing.withoutRows ?? `no backup of ${listing.owner ?? subject.name} is known${advice}`);
}

function showBackup<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  return kind.showBackup(subject);
}

async function verify<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  await carryOut(subject, "verification", await kind.verify(subject));
}

async function createSnapshot<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  const name = subject.call.text("name");
  await carryOut(subject, "snapshot", await kind.takeSnapshot(subject, name === undefined ? name : checkedSnapshot(name)));
}

async function listSnapshots<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  const listing = await kind.listSnapshots(subject);
  printListing(subject, listing, "NAME", listing.withoutRows ?? `${listing.owner ?? subject.name} has no snapshots`);
}

/** `aether volume remove` names the snapshot by a flag. */
async function removeSnapshot<S extends Subject>(kind: SubjectKind<S>, subject: S): Promise<void> {
  const { call, shell } = subject;
  const name = checkedSnapshot(call.args["snapshot"] ?? call.text("snapshot") ?? "");
  const { at, request } = await kind.planRemoval(subject, name);
  const what = `snapshot ${name} of ${subject.name}`;
  await confirmByName(shell, `this deletes the ${what}, of ${momentText(at)}, for good`, name, call.switched("yes"));
  await carryOut(subject, `removal of snapshot ${name}`, await request(`${what} is removed`));
}

const columns: readonly (Column<Row> & { readonly field: keyof Row })[] = [
  { field: "kind", title: "KIND", cell: ({ kind = "" }) => kind },
  { field: "instance", title: "INSTANCE", cell: ({ instance = "" }) => instance },
  { field: "at", title: "TIME", cell: ({ at }) => momentText(at) },
  { field: "volumeCount", title: "VOLUMES", cell: ({ volumeCount }) => String(volumeCount), right: true },
  { field: "disks", title: "VOLUMES", cell: ({ disks = [] }) => disks.join(", "), wide: true },
  { field: "changes", title: "A REVERT CHANGES", cell: ({ changes = [] }) => changes.join(", ") || "-", wide: true },
  { field: "bytes", title: "SIZE", cell: ({ bytes = null }) => (bytes === null ? "-" : bytesText(bytes)), right: true },
  { field: "holds", title: "HOLDS", cell: ({ holds }) => holds },
];

function printListing(
  { call, shell }: Subject,
  { json, rows, below = "", notes = "" }: Listing,
  idTitle: string,
  none: string,
): void {
  const filled = columns.filter(({ field }) => rows.some((row) => field in row));
  const shown = [{ title: idTitle, cell: ({ id }: Row) => id }, ...filled];
  const table = renderTable(shown, rows, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, json, rows.length > 0 ? `${table}\n\n${below}`.trimEnd() : none);
  shell.err(notes);
}
