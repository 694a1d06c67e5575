/** Tells what a migration does not take along: the undo of a restore, and the snapshots of DRBD volumes. */
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { KeptData } from "@aether/core/internal/workloads/workload/shapes";
import { confirm } from "../terminal/confirm.ts";
import { momentText } from "../terminal/moment.ts";
import type { Shell } from "../terminal/shell.ts";
import { isMirrored } from "@aether/core/internal/workloads/spec/drivers";

export const leftBehindLines = (leftBehind: readonly KeptData[] = []): readonly string[] =>
  leftBehind.map(
    ({ volume, volumeName = volume, snapshot, keptUntil }) =>
      `the restore of ${volumeName} can be undone until ${momentText(keptUntil)}, but not after a migration: the snapshot ${snapshot} stays behind`,
  );

export async function confirmLeftBehind(
  shell: Pick<Shell, "ask" | "err" | "inIsTerminal">,
  leftBehind: readonly KeptData[] | undefined,
  yes: boolean,
): Promise<void> {
  if (leftBehind === undefined) return;
  for (const line of leftBehindLines(leftBehind)) shell.err(`warning: ${line}\n`);
  await confirm(shell, "after this move the restore can no longer be undone", yes);
}

/** A snapshot of a DRBD volume lies below the replicated device, so the other copy does not have it. */
export async function listStayingSnapshots(
  volumes: readonly { readonly id: string; readonly fullName?: string; readonly driver: string }[],
  instance: string,
  readSnapshots: (volume: string) => Promise<Pick<CatalogShown, "snapshots">>,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { id, fullName = id } of volumes.filter((each) => isMirrored(each.driver) && each.id.startsWith(`${instance}.`))) {
    const { snapshots } = await readSnapshots(id);
    const names = snapshots.flatMap(({ name, keptUntil }) => (keptUntil === undefined ? name : []));
    if (names.length > 0)
      lines.push(`the snapshots of the DRBD volume ${fullName} stay on the node that took them: ${names.join(", ")}`);
  }
  return lines;
}
