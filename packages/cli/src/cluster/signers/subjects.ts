/** Turns a command's argument (a bundle, a system's file, an artifact, a host deployment or a profile) into the subject that gets signed. */
import { hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdtempDisposable, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { declarationOf } from "@aether/core/internal/identity/signature/declaration";
import { systemSubject, type Subject } from "@aether/core/internal/identity/signature/subject";
import { digestToSign } from "@aether/core/internal/maintenance/rollout/signed-system";
import { signedDigest } from "@aether/core/internal/metal/install-protocol/calls";
import { isFlakeLocked, lockedFlakeHint } from "@aether/core/internal/metal/objects/flake";
import type { InstallProfile } from "@aether/core/internal/metal/objects/objects";
import { manifestBytesOf } from "@aether/core/internal/metal/system-artifact/manifest";
import { bundleBytesMax, unpack } from "@aether/node/internal/cluster/upgrade/archive";
import { readReleaseSubject, releaseSubject } from "@aether/node/internal/cluster/upgrade/release-trust";
import { hashFile } from "@aether/system/internal/hash-file";
import { bundleFiles, releaseOf } from "../../base/bundle/bundle-files.ts";
import { ownBundleParts } from "../../base/bundle/bundle.ts";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { unreadable } from "../../base/terminal/text-file.ts";
import { resolveArtifact } from "../../workloads/artifact/artifacts.ts";
import { readHead } from "../../workloads/artifact/head.ts";

const declarationName = /^(?:deployment|profile)\//;

/** The subject of a local file or, without an argument, of this command's own release. Null if `what` is no file: the cluster may have it. */
export async function localSubject(what: string | undefined): Promise<Subject | null> {
  if (what === undefined) return ownRelease();
  const found = await stat(what).catch(() => null);
  if (found?.isFile() !== true) {
    // A word with a slash or a file's ending was meant as a file. Any other may name something in the cluster.
    if (declarationName.test(what) || !/\/|\.(?:t?gz|tar|img|raw|qcow2)$/i.test(what)) return null;
    throw new Failure(
      exit.notFound,
      `there is no file ${what}`,
      "name a bundle, a system's file, or an artifact as NAME:VERSION",
    );
  }
  const head = await readHead(createReadStream(what)).catch((error: unknown) => Promise.reject(unreadable(what, error)));
  if (isGzip(head)) return bundleSubject(what, found.size);
  const manifest = requireSystem(what, head);
  return systemSubject(`sha256:${await hashFile(what)}`, manifest);
}

/** A system that a host deployment or a profile names. */
interface Declaration {
  /** As `deployment/NAME` or `profile/NAME`. */
  readonly name: string;
  readonly system: { readonly driver: string; readonly flake?: string };
  readonly digest: string;
  /** When it was last changed. */
  readonly at: number;
}

async function listDeclarations(connection: Connection): Promise<readonly Declaration[]> {
  const client = clientOf(connection.api);
  const [{ deployments }, profiles] = await Promise.all([client.rollouts.list(), client.declarations.list("profiles")]);
  return [
    ...deployments.map(({ name, declared }) => ({
      ...declared,
      name: `deployment/${name}`,
      digest: digestToSign(declared.system),
    })),
    ...profiles.objects.map(({ name, spec, changed }) => {
      const { system } = spec as InstallProfile;
      return { name: `profile/${name}`, system, digest: signedDigest(system), at: changed };
    }),
  ];
}

/** Of a declaration's name, of the digest by which messages name a system, or of an artifact. `tell` gets the declaration that is signed. */
export async function clusterSubject(connection: Connection, what: string, tell: (text: string) => void): Promise<Subject> {
  const client = clientOf(connection.api);
  const isNamed = declarationName.test(what);
  const declarations = isNamed || /^[\da-f]{12,64}$/.test(what) ? await listDeclarations(connection) : [];
  const found = declarations.find(({ name, digest }) => what === name || digest.startsWith(`sha256:${what}`));
  if (found === undefined && isNamed) throw new Failure(exit.notFound, `there is no ${printable(what)}`, "see: aether export");
  if (found === undefined) return artifactSubject(connection, what);
  const { name, system, digest, at } = found;
  if (system.driver === "image") return artifactSubject(connection, digest);
  if (system.driver === "bundle")
    throw new Failure(
      exit.rejected,
      `${name} names a role bundle, which carries its own signatures`,
      "add one: aether bundle sign FILE --key KEY",
    );
  if (system.flake !== undefined && !isFlakeLocked(system.flake))
    throw new Failure(
      exit.rejected,
      `the flake of ${name} names no commit, so it may change after it is signed`,
      lockedFlakeHint,
    );
  tell(`${name} declares ${printable(declarationOf(system))}\n`);
  const unversioned = { namespace: "aether-system", digest } as const;
  if (system.driver === "packages") return unversioned;
  // The subject's version is the time of its declaration. A subject that is signed already keeps its time: all signers must sign the same
  // text, and declaring an old system again must not make it new.
  const held = (await client.signatures.list()).subjects.map(({ subject }) => subject);
  const signed = held.find((one) => one.namespace === unversioned.namespace && one.digest === digest);
  return signed ?? { ...unversioned, version: new Date(at).toISOString() };
}

/** The subject of a system that is stored as an artifact. Its first bytes are read from the first member that has it. */
async function artifactSubject(connection: Connection, reference: string): Promise<Subject> {
  const { digest } = await resolveArtifact(connection, reference);
  for (const endpoint of connection.context.endpoints) {
    const bytes = connection.member(endpoint).bytes(apiPaths.artifacts.download(digest));
    const head = await bytes.then(readHead).catch(() => null);
    if (head === null) continue;
    if (isGzip(head)) throw new Failure(exit.rejected, `${reference} is no system`, "to sign a release, name its bundle's file");
    return systemSubject(digest, requireSystem(reference, head));
  }
  throw new Failure(exit.notReady, `no member that answers has ${reference}`, `see: aether artifact show ${reference}`);
}

/** Installers do not accept compressed disk images, so a gzip file can only be a release bundle. */
const isGzip = (head: Buffer): boolean => head[0] === 0x1f && head[1] === 0x8b;

/** A disk image for cloud-init has no manifest. It is qcow2, or raw with a GUID partition table in its second sector. */
const isDiskImage = (head: Buffer): boolean =>
  head.toString("latin1", 0, 4) === "QFI\xfb" || head.toString("latin1", 512, 520) === "EFI PART";

/** The system's manifest, or null for a disk image, which has none. Refuses anything else. */
function requireSystem(what: string, head: Buffer): Uint8Array | null {
  const manifest = manifestBytesOf(head);
  if (manifest !== null || isDiskImage(head)) return manifest;
  throw new Failure(
    exit.rejected,
    `${what} is no system: it has no manifest, and is no disk image`,
    "name what aether image system has built, a raw or qcow2 image for cloud-init, or a bundle's file",
  );
}

async function bundleSubject(file: string, bytes: number): Promise<Subject> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-sign-"));
  try {
    if (bytes > bundleBytesMax) throw new Error(`it has more than ${bundleBytesMax >> 20} MiB`);
    return await readReleaseSubject(folder.path, (await unpack(createReadStream(file), folder.path)).id);
  } catch (error) {
    const message = `${file} is no bundle of Aether: ${errorText(error)}`;
    throw new Failure(exit.rejected, message, "the version that you want makes one with: aether cloud bundle FILE");
  }
}

/** What `aether cluster upgrade` and `aether cloud bundle` would pack. */
async function ownRelease(): Promise<Subject> {
  const parts = ownBundleParts();
  const files = bundleFiles(parts).map(async ({ name, from }) => ({
    name: name.replace(/^aether\//, ""),
    sha256: typeof from === "string" ? await hashFile(from) : hash("sha256", from),
  }));
  return releaseSubject(releaseOf(parts).id, await Promise.all(files));
}
