/** Artifacts as other commands need them: from a local file, or by name. */
import { stat } from "node:fs/promises";
import { basename } from "node:path";
import { artifactBytesMax, shortDigest, tagOfFile } from "@aether/core/internal/workloads/artifact/names";
import type { ArchiveEntry } from "@aether/node/internal/agent/workloads/archive/entries";
import { digestOfFile, partsOfFile, proofOfFile } from "@aether/node/internal/agent/workloads/artifacts/folder";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { ownTenant, mayBeScoped, readPerson } from "../../base/pki/person.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import { usage } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { transferArtifact } from "./transfer.ts";

/** As a spec holds it: `name` is the file's name on the node. */
export interface ArtifactFile {
  readonly digest: string;
  readonly name: string;
}

interface Naming {
  readonly name?: string | undefined;
  readonly version?: string | undefined;
  readonly temporary: boolean;
}

/** A smaller file is done before anybody reads its progress. */
const quietBytes = 4 * 2 ** 20;

/** For a workload's local file. Its version is its digest, and it expires when no workload names it. Known content is not sent again. */
export async function uploadArtifact(connection: Connection, shell: Shell, path: string): Promise<ArtifactFile> {
  const { digest, file } = await uploadFile(connection, shell, path, { temporary: true });
  return { digest, name: file };
}

/** `use` gets the file itself, or the packed folder and its entries. `asCommit`: without what git ignores. */
export async function withUploadFile<T>(
  path: string,
  use: (file: string, entries?: readonly ArchiveEntry[]) => Promise<T>,
  asCommit = false,
): Promise<T> {
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory() === true;
  return isFolder ? (await import("./pack.ts")).withPackedFolder(path, use, asCommit) : use(path);
}

/** `reference`: NAME, NAME:VERSION or a digest. */
export async function resolveArtifact({ api }: Pick<Connection, "api">, reference: string): Promise<ArtifactFile> {
  const { digest, file } = await clientOf(api).artifacts.get(checkReference(reference));
  return { digest, name: file };
}

export function checkReference(reference: string): string {
  if (/^[a-z0-9]/i.test(reference)) return reference;
  throw usage(`${JSON.stringify(reference)} is not NAME, NAME:VERSION or a digest`, "see: aether artifact list");
}

export async function uploadFile(connection: Connection, shell: Shell, path: string, { name, version, temporary }: Naming) {
  const file = basename(path);
  const bytes = await measureUpload(path);
  const progress = follow(shell);
  const step = shell.errIsTerminal ? 1 : 25;
  const report = (doing: string, done: number): void => {
    const percent = Math.floor((100 * done) / bytes / step) * step;
    if (bytes > quietBytes)
      progress.inform(`${doing} ${printable(file)} (${bytesText(bytes)})${percent % 100 === 0 ? "" : `: ${percent} %`}`);
  };
  try {
    report("reading", 0);
    const digest = await digestOfFile(path);
    const { context } = connection;
    const prover = (await mayBeScoped(context)) ? (await readPerson(context.certificate))?.name : await ownTenant(context);
    const proof = prover === undefined ? {} : { proof: await proofOfFile(path, prover) };
    const own = tagOfFile(file);
    const tag = {
      name: name ?? own.name,
      version: version ?? (temporary ? undefined : own.version) ?? shortDigest(digest),
      file,
      temporary,
    };
    const copies = await transferArtifact(connection, {
      digest,
      bytes,
      tag,
      ...proof,
      inform: report,
      read: (offset) => partsOfFile(path, offset),
    });
    return { ...tag, digest, bytes, copies };
  } finally {
    progress.end();
  }
}

async function measureUpload(path: string): Promise<number> {
  const refusal = (why: string, hint: string) => usage(`cannot upload ${printable(path)}: ${why}`, hint);
  const found = await stat(path).catch((error: unknown) => {
    throw refusal(faultText(error), "check the path");
  });
  if (found.isDirectory()) throw refusal("it is a folder", "pack it into one file first");
  if (!found.isFile()) throw refusal("it is no regular file", "save it to a file first");
  if (found.size === 0) throw refusal("it is empty", "check the step that made it");
  if (found.size > artifactBytesMax) throw refusal(`it is larger than ${bytesText(artifactBytesMax)}`, "");
  return found.size;
}
