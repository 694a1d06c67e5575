/** What `bundle build` and `bundle patch` end with: an index is signed, and written with its blobs. */
import { existsSync, rmSync } from "node:fs";
import { mkdir, mkdtemp, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { bundleNamespace, encodeRoleIndex, parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import type { BlobRef, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { BadBundle } from "@aether/node/internal/host/role-bundle/verified";
import { writeArchive } from "@aether/node/internal/host/role-bundle/write";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { signWithKey } from "../../identity/signing/ssh-keygen.ts";
import { cacheFolder } from "../../base/tools/cache.ts";

export interface Saved extends Pick<RoleIndex, "role" | "version" | "sequence"> {
  readonly file: string;
  readonly id: string;
  readonly bytes: number;
  readonly signatures: number;
}

export const archiveName = (role: string, version: string): string => `${role}-${version}.role`;
export const bundleCache = (env: Shell["env"]): string => join(dirname(cacheFolder(env)), "role-bundles");

export async function saveBundle(
  file: string,
  index: RoleIndex,
  sign: (indexBytes: Uint8Array) => Promise<readonly string[]>,
  blobs: { read(blob: BlobRef): AsyncIterable<Uint8Array> | undefined },
): Promise<Saved> {
  const indexBytes = encodeRoleIndex(index);
  const fault = parseRoleIndex(indexBytes);
  if (typeof fault === "string")
    throw usage(`no host could read the index: ${printable(fault)}`, "change the spec, or split the role");
  const signatures = await sign(indexBytes);
  async function* readBlob(blob: BlobRef): AsyncGenerator<Uint8Array> {
    yield* blobs.read(blob) ?? [];
  }
  await mkdir(dirname(file), { recursive: true });
  await writeArchive(file, { indexBytes, signatures, readBlob }).catch((error: unknown) => {
    if (!(error instanceof BadBundle)) throw error;
    throw new Failure(exit.failed, `${file} was not written: ${error.message}`, "an input is damaged, or changed meanwhile");
  });
  const { role, version, sequence } = index;
  return {
    file,
    id: digestOf(indexBytes),
    role,
    version,
    sequence,
    bytes: (await stat(file)).size,
    signatures: signatures.length,
  };
}

export const formatSaved = ({ file, id, sequence, bytes, signatures }: Saved): string =>
  `${file}: ${bytesText(bytes)}, sequence ${sequence}, id ${id.slice(7, 19)}, ` +
  (signatures > 0 ? "signed" : `not signed; next: aether bundle sign ${shellWord(file)} --key KEY`);

/** Refuses a missing key at once, since a build can take an hour. Signs with one after the other, since each may ask for a passphrase. */
export function signerWith(keys: readonly string[], shell: Pick<Shell, "env" | "err">) {
  if (keys.length > signatureLimits.signatures)
    throw usage(`a role bundle holds at most ${signatureLimits.signatures} signatures`, "name fewer keys");
  // For a key in ssh-agent, ssh-keygen needs only KEY.pub.
  const missing = keys.find((key) => !existsSync(homePath(key)) && !existsSync(homePath(`${key}.pub`)));
  if (missing !== undefined)
    throw new Failure(exit.notFound, `there is no key ${printable(missing)}`, "to make one: ssh-keygen -t ed25519 -f KEY");
  return async (indexBytes: Uint8Array): Promise<readonly string[]> => {
    const signatures: string[] = [];
    for (const key of new Set(keys))
      signatures.push(await signWithKey(key, bundleNamespace, Buffer.from(indexBytes).toString(), shell));
    return signatures;
  };
}

/** In the cache, because /tmp is often memory, and a bundle has gigabytes. */
export async function inScratch<A>(cache: string, work: (folder: string) => Promise<A>): Promise<A> {
  await mkdir(cache, { recursive: true });
  const folder = await mkdtemp(join(cache, "scratch-"));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  process.once("exit", remove);
  try {
    return await work(folder);
  } finally {
    process.off("exit", remove);
    await rm(folder, { recursive: true, force: true });
  }
}
