/** The files of a machine's backup (docs/internals/storage.md). A repository may hold anything, so all is checked. */
import { subtle } from "node:crypto";
import { isCount, isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { chunkBytes } from "../../../workloads/runtime/vm/backup-bitmaps.ts";

export interface StoredDisk {
  /** Of its volume in the definition. */
  readonly name: string;
  /** Null: the volume holds only the firmware's files. */
  readonly bytes: number | null;
  readonly chunks: number;
  readonly firmware: readonly string[];
}

export interface Manifest {
  readonly format: 1;
  readonly instance: string;
  /** The workload's spec. Only the members parse it. */
  readonly definition: unknown;
  readonly disks: readonly StoredDisk[];
}

export const manifestFile = "machine.json";
export const indexFile = "chunks.txt";
export const firmwareNames: readonly string[] = Object.values(firmwareFiles);

const MiB = 2 ** 20;
const namePattern = /^[a-z][a-z0-9-]{0,39}$/;
const chunkPattern = /^disks\/([a-z][a-z0-9-]{0,39})\/\d{5,}\/(\d{8,})-([0-9a-f]{32})$/;
const artifactPattern = /^files\/[\w:.-]{1,80}$/;

export const diskFolder = (disk: string): string => `disks/${disk}`;
export const artifactPath = (digest: string): string => `files/${digest}`;

/** On another thread, because the agent's own has other work. */
export const hashChunk = async (content: Buffer): Promise<string> =>
  Buffer.from(await subtle.digest("SHA-256", content as Buffer<ArrayBuffer>)).toString("hex", 0, 16);

export function chunkPath(disk: string, offset: number, hash: string): string {
  const folder = String(Math.floor(offset / 2 ** 30)).padStart(5, "0");
  return `${diskFolder(disk)}/${folder}/${String(offset / MiB).padStart(8, "0")}-${hash}`;
}

export function parseChunkPath(path: string): { disk: string; offset: number; hash: string } | undefined {
  const [, disk, offsetMiB, hash] = chunkPattern.exec(path) ?? [];
  const offset = Number(offsetMiB) * MiB;
  return disk === undefined || hash === undefined || offset % chunkBytes !== 0 ? undefined : { disk, offset, hash };
}

/** Whether the file's name says its content, so that it never changes. */
export const isNamedByContent = (path: string): boolean =>
  parseChunkPath(path) !== undefined || (artifactPattern.test(path) && !path.endsWith("."));

export function parseManifest(text: string): Manifest {
  const manifest = parseJson(text);
  if (isRecord(manifest) && isCount(manifest["format"]) && manifest["format"] > 1)
    throw new Error("a newer release has made this backup; upgrade the cluster");
  const disks: unknown = isRecord(manifest) && manifest["format"] === 1 && manifest["disks"];
  if (!Array.isArray(disks) || !disks.every(isStoredDisk)) throw new Error(`the backup's ${manifestFile} is damaged`);
  return manifest as Manifest;
}

function isStoredDisk(disk: unknown): boolean {
  if (!isRecord(disk)) return false;
  const { name, bytes, chunks, firmware } = disk;
  const hasFirmware = Array.isArray(firmware) && firmware.every((file: string) => firmwareNames.includes(file));
  return (
    typeof name === "string" && namePattern.test(name) && (bytes === null || isCount(bytes)) && isCount(chunks) && hasFirmware
  );
}
