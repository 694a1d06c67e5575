/** The cluster's backups as one row, whose id is the cluster's name: what is asked for, and how it went. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { BackupEvent } from "./events.ts";

interface Entry {
  /** The index and the time of the entry that recorded it. */
  readonly index: number;
  readonly at: number;
}

export interface BackupRequest extends Entry {
  /** "role:name". */
  readonly by: string;
  readonly cause: string;
}

export interface BackupReceipt extends Entry {
  readonly commit: string;
  /** The commit holds what was wanted at this index. */
  readonly upTo: number;
  readonly tookMs: number;
  /** What the backup added to the repository. */
  readonly bytes: number;
  /** How many things the commit holds, and how many of them differ from the commit before. */
  readonly things: number;
  readonly changed: number;
  /** The nodes whose disks are known to hold the commit. */
  readonly holders: readonly string[];
  /** A warning about the backup, or "". */
  readonly note: string;
}

export interface BackupFailure extends Entry {
  readonly why: string;
  readonly hint: string;
  /** The index of the newest request that this failure answers; 0 when none was open. */
  readonly request: number;
}

export interface PushReceipt extends Entry {
  readonly commit: string;
  readonly remote: string;
  /** The commit's id at the remote, if that differs. It does once old commits were dropped here that the remote never had. */
  readonly as?: string;
}

export interface PushFailure extends Entry {
  readonly commit: string;
  readonly remote: string;
  readonly why: string;
  readonly hint: string;
  /** The remote has commits of another history. */
  readonly diverged?: true;
}

/** A drill is a trial restore. It is `sound` if it gives the desired state that the commit's manifest names, and else `why` tells the fault. */
export interface DrillResult extends Entry {
  readonly commit: string;
  readonly sound: boolean;
  readonly things: number;
  readonly tookMs: number;
  readonly why: string;
  /** "role:name". */
  readonly by: string;
}

export interface BackupRow {
  /** The newest request that has no receipt; null when nothing is asked for. */
  readonly open: BackupRequest | null;
  readonly last: BackupReceipt | null;
  /** The newest failure since the last successful backup. */
  readonly failed: BackupFailure | null;
  readonly pushed: PushReceipt | null;
  /** The newest failure since the last successful push. */
  readonly pushFailed: PushFailure | null;
  readonly drill: DrillResult | null;
  /** Why the remote lacks an artifact's bytes. */
  readonly artifactsFault?: string;
}

export const backups: Table<BackupRow> = { name: "backup" };

const empty: BackupRow = { open: null, last: null, failed: null, pushed: null, pushFailed: null, drill: null };

/** The row of a world; empty before anything was asked for. */
export function backupsOf(world: World): BackupRow {
  for (const { row } of world.all(backups)) return row;
  return empty;
}

/** Throws on an event that is not of this noun. */
export function evolveBackup(before: BackupRow | undefined, event: BackupEvent, { index, at }: EventContext): BackupRow {
  const row = before ?? empty;
  const withEntry = <E extends BackupEvent>({ type: _type, v: _v, id: _id, ...fields }: E) => ({ ...fields, index, at });
  switch (event.type) {
    case "BackupRequested":
      return { ...row, open: withEntry(event) };
    case "BackupRecorded": {
      const last = withEntry(event);
      // A request that came after the index which this backup holds stays open.
      const open = row.open !== null && row.open.index > last.upTo ? row.open : null;
      return { ...row, open, last, failed: null };
    }
    case "BackupFailed":
      return { ...row, open: null, failed: { ...withEntry(event), request: row.open?.index ?? 0 } };
    case "BackupPushed":
    case "BackupPushedAs":
      return { ...row, pushed: withEntry(event), pushFailed: null };
    case "BackupPushFailed":
      return { ...row, pushFailed: withEntry(event) };
    case "BackupArtifactsChecked": {
      const { artifactsFault: _fault, ...rest } = row;
      return event.why === "" ? rest : { ...rest, artifactsFault: event.why };
    }
    case "BackupDrillRecorded":
      return { ...row, drill: withEntry(event) };
    default:
      throw foreignEvent("backup", event);
  }
}
