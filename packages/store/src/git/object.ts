/** Git's objects as bytes and back. An object's name is the SHA-1 of its kind, its length and its bytes, as 40 hex digits. */
import { createHash, hash } from "node:crypto";

export type Oid = string;
export type ObjectKind = "commit" | "tree" | "blob" | "tag";

export interface GitObject {
  readonly kind: ObjectKind;
  readonly bytes: Uint8Array;
}

export interface TreeEntry {
  /** One file or folder name. */
  readonly name: string;
  readonly oid: Oid;
  readonly kind: "blob" | "tree";
}

export interface Commit {
  readonly tree: Oid;
  readonly parents: readonly Oid[];
  /** Author and committer, "Name <address>". */
  readonly by: string;
  /** Unix seconds, in UTC. */
  readonly at: number;
  readonly message: string;
}

/** Bytes that are no object of the kind they should be. */
export class ObjectDamaged extends Error {
  override readonly name = "ObjectDamaged";
}

const oneShotBytes = 4_096;

/** The object's name. */
export function hashObject({ kind, bytes }: GitObject): Oid {
  const head = `${kind} ${bytes.length}\0`;
  if (bytes.length > oneShotBytes) return createHash("sha1").update(head).update(bytes).digest("hex");
  return hash("sha1", Buffer.concat([Buffer.from(head), bytes]), "hex");
}

export const blobOf = (text: string): GitObject => ({ kind: "blob", bytes: Buffer.from(text) });

/** A commit whose author is its committer. */
export function encodeCommit({ tree, parents, by, at, message }: Commit): GitObject {
  const who = `${by} ${at} +0000`;
  const lines = [`tree ${tree}`, ...parents.map((parent) => `parent ${parent}`), `author ${who}`, `committer ${who}`, ""];
  return { kind: "commit", bytes: Buffer.from(`${lines.join("\n")}\n${message.trimEnd()}\n`) };
}

/** Of the committer's name and time; headers of others (signatures, encodings) are passed over. Throws {@link ObjectDamaged}. */
export function parseCommit({ kind, bytes }: GitObject): Commit {
  if (kind !== "commit") throw new ObjectDamaged(`a ${kind} is no commit`);
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("utf8");
  const cut = text.indexOf("\n\n");
  const head = (cut < 0 ? text : text.slice(0, cut)).split("\n");
  const values = (name: string): string[] =>
    head.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1));
  const [tree] = values("tree");
  const committer = /^(.*) (\d+) [+-]\d{4}$/.exec(values("committer")[0] ?? "");
  if (tree === undefined || committer === null) throw new ObjectDamaged("a commit names no tree or no committer");
  const [, by = "", at = "0"] = committer;
  return { tree, parents: values("parent"), by, at: Number(at), message: cut < 0 ? "" : text.slice(cut + 2) };
}
