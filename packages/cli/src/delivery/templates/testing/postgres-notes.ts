/** What fixtures/workloads/postgres-writer has noted. */
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";

/** A write that PostgreSQL has acknowledged. The timeline tells the primaries apart. */
export interface Note {
  readonly id: string;
  readonly beganAt: number;
  readonly acknowledgedAt: number;
  readonly timeline: number;
}

export function readNotes(folder: string): readonly Note[] {
  const lines = textIn(join(folder, "notes")).split("\n");
  return lines.flatMap((line) => {
    const [id = "", ...numbers] = line.split(" ");
    const [beganAt = 0, acknowledgedAt = 0, timeline] = numbers.map(Number);
    return timeline === undefined ? [] : { id, beganAt, acknowledgedAt, timeline };
  });
}

/** The writes that a primary has taken, although they began after a later primary had acknowledged one. */
export function findSplitBrainWrites(notes: readonly Note[]): readonly Note[] {
  return notes.filter((note) => notes.some((other) => other.timeline > note.timeline && other.acknowledgedAt < note.beganAt));
}
