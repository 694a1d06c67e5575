/**
 * Notes on who owns a volume's data and how it began. Each is an empty file KEY=VALUE in the folder of the volume's epoch mark, so older
 * releases, which know no notes, also delete them with the volume.
 */
import { join } from "node:path";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { childProcesses, markFolder, type MarkFiles } from "./epoch-mark.ts";
import { namesIn } from "@aether/system/internal/read-or-empty";

/**
 * `tenant` and `application`: "" for none.
 * `node`: who writes at a `location`. `began`: "empty" until the first backup or restore. `incoming`: the migration
 * that fills it, until its commit. `made`: the epoch for which it was made. `seed` and `trial`: see drbd/kernel-device.ts.
 * `times`: "trusted" while a backup may skip the files whose times have not changed (backup/mapped-files.ts).
 * `owner`: UID:GID, as the workload's file had it at the last start. `copy-of`: the volumes whose paths its restored data may hold.
 * `user`: UID:GID of the process that has got the files of its predecessors. `image-files`: see volumes/image-files.ts.
 */
type Key =
  | "owner"
  | "user"
  | "image-files"
  | "copy-of"
  | "tenant"
  | "application"
  | "node"
  | "began"
  | "incoming"
  | "made"
  | "seed"
  | "trial"
  | "times"
  | StandbyKey
  | MigrationKey;
/** Of a volume's migration (docs/internals/storage.md). */
type MigrationKey = "closed" | "filling" | "copied" | "complete" | "sealed";

/** Of a database with a standby (docs/internals/storage.md). */
type StandbyKey = "standby" | "standby-data";

export type Located = { readonly place: string; readonly files: MarkFiles };

/** The drivers of a node share a volume's epoch mark, and a migration has data on two of them. So these notes have a folder for each. */
export const migrationNotesFolder = (place: string, { driver }: Storage): string => `${place}@migration-${driver}`;
export const migrationNotes = (at: Located, storage: Storage): DataNotes =>
  new DataNotes(at, migrationNotesFolder(at.place, storage));

/** Whose the data is that was set aside at that time. These notes outlive the volume, as that data does. */
export const asideNotes = (place: string, time: string): DataNotes =>
  new DataNotes({ place, files: childProcesses }, `${place}@owner-${time}`);

export async function noteOwnersOfAside(notes: DataNotes, place: string, time: string): Promise<void> {
  for (const key of ["tenant", "application"] as const)
    for (const owner of await notes.values(key)) await asideNotes(place, time).add(key, owner);
}

/** The ids of the volumes that have such notes in the agent's data folder. */
export const listVolumesWithAside = (dataDir: string): readonly string[] =>
  namesIn(join(dataDir, "volumes"), /@owner-/).map((name) => name.slice(0, name.indexOf("@")));

export class DataNotes {
  readonly #folder: string;
  readonly #files: MarkFiles;

  /** `place` is the volume's folder, or where that would be. */
  constructor({ place, files }: Located, folder = markFolder(place)) {
    this.#folder = folder;
    this.#files = files;
  }

  async values(key: Key): Promise<readonly string[]> {
    return (await this.#files.names(this.#folder)).flatMap((name) =>
      name.startsWith(`${key}=`) ? name.slice(key.length + 1) : [],
    );
  }

  add = (key: Key, value: string): Promise<void> => this.#files.create(this.fileOf(key, value));
  remove = (key: Key, value: string): Promise<void> => this.#files.remove(this.fileOf(key, value));

  /** Null removes the note. One that is right already needs no room on the disk. */
  async set(key: Key, value: string | null): Promise<void> {
    const values = await this.values(key);
    if (value !== null && !values.includes(value)) await this.add(key, value);
    for (const old of values) if (old !== value) await this.remove(key, old);
  }

  fileOf = (key: Key, value: string): string => join(this.#folder, `${key}=${value}`);
}

/**
 * Refuses existing data that belongs to another tenant. A node that left or was fenced cannot delete its volumes, and their ids become free for
 * any tenant. `needsNote`: data without a note is refused too. The message does not name the other tenant, because this one reads it.
 */
export async function refuseForeignData(notes: DataNotes, tenant: string | null, needsNote: boolean): Promise<void> {
  const owners = await notes.values("tenant");
  const own = tenant ?? "";
  if (owners.includes(own) || (owners.length === 0 && !needsNote)) return;
  throw leftByAnother(notes.fileOf("tenant", own));
}

/** The same for another application. `names`: those that the volume's application has and had. Data without a note passes. */
export async function refuseOtherApplication(notes: DataNotes, names: readonly string[]): Promise<void> {
  const owners = await notes.values("application");
  if (owners.length === 0 || owners.some((owner) => names.includes(owner))) return;
  throw leftByAnother(notes.fileOf("application", names[0] ?? ""));
}

const leftByAnother = (note: string): Error =>
  new Error(
    `an earlier volume of another owner has left its data; give this one another name, ` +
      `or have an operator delete that data, or hand it over by making the file ${note}`,
  );
