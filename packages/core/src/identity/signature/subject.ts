/** What is signed: a statement of a few lines that names a release or a system by digest (docs/internals/identity.md). */
import { hash } from "node:crypto";
import { isRecord, parseJson } from "../../kernel/json.ts";

/** A signature for one purpose is worth nothing for another. */
export const namespaces = ["aether-release", "aether-system"] as const;
export type Namespace = (typeof namespaces)[number];

/** What a signature is about. A node computes it from the bytes that it is about to use, not from what it was told. */
export interface Subject {
  readonly namespace: Namespace;
  /** `sha256:HEX` of a system's file or declaration, or of the list of a release's files. */
  readonly digest: string;
  /** A release's id; an image's build time; when a NixOS system was declared. Pins and disk images have none, and a system may lack it. */
  readonly version?: string;
  /** `sha256:HEX` of `aether-system.json`, which names the digests of root and UKI: a node that fetches only blocks never sees the file. */
  readonly manifest?: string;
}

export const digestOf = (bytes: string | Uint8Array): string => `sha256:${hash("sha256", bytes)}`;

/** The exact text that is signed. */
export const statementOf = ({ namespace, digest, version, manifest }: Subject): string =>
  Object.entries({ namespace, digest, version, manifest })
    .map(([name, value]) => (value === undefined ? "" : `${name} ${value}\n`))
    .join("");

/** The id of the subject's row. It hashes the whole statement, so that a wrong statement about a digest cannot replace the right one. */
export const subjectId = (subject: Subject): string => hash("sha256", statementOf(subject));

/** `manifest`: the bytes of `aether-system.json`; null for a disk image. */
export function systemSubject(digest: string, manifest: Uint8Array | null): Subject {
  if (manifest === null) return { namespace: "aether-system", digest };
  const version = builtAtIn(manifest);
  return { namespace: "aether-system", digest, ...(version && { version }), manifest: digestOf(manifest) };
}

export function builtAtIn(manifest: Uint8Array): string | undefined {
  const fields = parseJson(new TextDecoder().decode(manifest));
  const builtAt = isRecord(fields) ? fields["builtAt"] : undefined;
  return typeof builtAt === "string" && versionPattern.test(builtAt) ? builtAt : undefined;
}

/** One word, so that it cannot add a line to the statement. */
export const versionPattern = /^[\w.:+-]{1,100}$/;

export const subjectText = ({ namespace, digest, version }: Subject): string =>
  namespace === "aether-release" ? `release ${version}` : `system ${digest.slice(7, 19)}`;
