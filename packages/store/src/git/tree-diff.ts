/** Compares two git trees: which objects changed at the same path, and which are new. */
import type { GitObject, Oid } from "./object.ts";
import { parseTree } from "./tree-bytes.ts";

export interface Change {
  readonly newer: Oid;
  /** The folder or file of the same kind that stood at its path, null for none. */
  readonly older: Oid | null;
}

/**
 * The root and every folder and file below it that differs from the older tree's, folders before their content. What `seen` knows is passed
 * over with all below it. Reads only folders that differ.
 */
export async function* changedObjects(
  read: (oid: Oid) => Promise<GitObject>,
  root: Change,
  seen: (oid: Oid) => boolean = () => false,
): AsyncIterable<Change> {
  if (root.older === root.newer || seen(root.newer)) return;
  yield root;
  const waiting = [root];
  for (let folder = waiting.pop(); folder !== undefined; folder = waiting.pop()) {
    const entries = folder.older === null ? [] : parseTree(await read(folder.older));
    const before = new Map(entries.map((entry) => [entry.name, entry]));
    for (const { name, kind, oid } of parseTree(await read(folder.newer))) {
      const was = before.get(name);
      if (was?.oid === oid || seen(oid)) continue;
      const change = { newer: oid, older: was?.kind === kind ? was.oid : null };
      yield change;
      if (kind === "tree") waiting.push(change);
    }
  }
}
