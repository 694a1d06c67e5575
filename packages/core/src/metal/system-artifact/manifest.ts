/**
 * The format of Aether's system (docs/internals/metal.md). Without Schemas, because agents load it.
 *
 * An agent never has the whole artifact, so it cannot check the artifact's digest. It checks each block by the index, and the index by
 * the manifest. A signature must therefore cover the manifest's bytes.
 */
import { isCount, isRecord, parseJson } from "../../kernel/json.ts";
import { digestPattern } from "../../workloads/artifact/names.ts";

/** The tar's entries in their order. An installer may read only the first three, and ignore what follows. */
export const systemEntries = {
  manifest: "aether-system.json",
  boot: "boot.efi",
  root: "root.ext4.zst",
  index: "blocks.sha256.zst",
} as const;
export type SystemEntry = keyof typeof systemEntries;
/** The files that a machine boots: the UKI and the root file system. */
export type SystemPart = "boot" | "root";

export interface SystemManifest {
  /** Stays 1: the installers of existing images refuse any higher one. */
  readonly format: 1;
  /** The kernel's release. */
  readonly kernel: string;
  /** ISO 8601, in UTC. */
  readonly builtAt: string;
  /** Whether its initramfs can boot it from a file, under a watchdog. */
  readonly trial: boolean;
  readonly bootBytes: number;
  readonly bootDigest: string;
  /** Size and digest of the root and the index are those of the unpacked file. */
  readonly rootBytes: number;
  readonly rootDigest: string;
  readonly indexDigest: string;
}

/** ext4 aligns files to this, so a file that has only moved is found again. */
export const blockBytes = 4_096;
/** The index is the SHA-256 of each block of the UKI, then of the root. A last block is filled up with zeros. */
export const hashBytes = 32;
export const blocksIn = (bytes: number): number => Math.ceil(bytes / blockBytes);
/** A member sends blocks in zstd frames of at most so many, each after its length (32 bits, big endian). */
export const frameBlocksMax = 256;
export const tarHeaderBytes = 512;
export const systemBytesMax = { manifest: 2 ** 20, boot: 2 ** 29, root: 2 ** 35 } as const;

/** The manifest, or why the system cannot be sent in blocks. */
export function parseManifest(bytes: Uint8Array): SystemManifest | string {
  const fields = parseJson(new TextDecoder().decode(bytes));
  if (!isRecord(fields) || !isCount(fields["format"])) return notASystem;
  if (fields["format"] !== 1) return `it has format ${fields["format"]}, and this release reads format 1; upgrade the cluster`;
  if (fields["indexDigest"] === undefined) return "it has no index of its blocks; build it again with `aether image system`";
  const wrong = Object.entries(manifestChecks).find(([key, isValid]) => !isValid(fields[key]));
  return wrong === undefined ? (fields as unknown as SystemManifest) : `its manifest has no valid ${wrong[0]}`;
}

export const notASystem = "it is not a system that `aether image system` has built";

const isDigest = (value: unknown): boolean => typeof value === "string" && digestPattern.test(value);
const isSizeOf = (part: SystemPart) => (value: unknown) => isCount(value) && value > 0 && value <= systemBytesMax[part];
const manifestChecks: Readonly<Record<Exclude<keyof SystemManifest, "format">, (value: unknown) => boolean>> = {
  kernel: (value) => typeof value === "string",
  builtAt: (value) => typeof value === "string" && /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/.test(value),
  trial: (value) => typeof value === "boolean",
  bootBytes: isSizeOf("boot"),
  bootDigest: isDigest,
  rootBytes: isSizeOf("root"),
  rootDigest: isDigest,
  indexDigest: isDigest,
};

/** The size of the entry whose ustar header (POSIX, pax) begins `header`. Null if it is no header, or another entry's. */
export function parseTarHeader(header: Uint8Array, name: string): number | null {
  const text = (start: number, end: number): string => String.fromCharCode(...header.subarray(start, end));
  const bytes = Number.parseInt(text(124, 136), 8);
  return text(0, 100).replace(/^\.\//, "").startsWith(`${name}\0`) && text(257, 262) === "ustar" && bytes >= 0 ? bytes : null;
}

/** So many of an artifact's first bytes hold its manifest. */
export const systemHeadBytes = tarHeaderBytes + systemBytesMax.manifest;

/** The manifest's bytes in an artifact's first {@link systemHeadBytes}. Null if the artifact is no system. */
export function manifestBytesOf(head: Uint8Array): Uint8Array | null {
  const bytes = parseTarHeader(head, systemEntries.manifest);
  if (bytes === null || tarHeaderBytes + bytes > Math.min(head.length, systemHeadBytes)) return null;
  return head.subarray(tarHeaderBytes, tarHeaderBytes + bytes);
}
