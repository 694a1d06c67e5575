/** Copies a release to a member, which unpacks and tests it. */
import { open } from "node:fs/promises";
import { bundlePartBytesMax } from "@aether/core/internal/cluster/upgrade/versions";
import type { MemberView } from "../../base/members/members.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { stagesFromArtifacts } from "../old-data/old-cluster.ts";
import type { Archive, Bundle } from "./bundles.ts";

const partMs = 30_000;
export const stagingMs = 600_000;

export interface BundleSources {
  /** One for each platform. */
  readonly bundles: readonly Bundle[];
  /** The digests of those that the cluster has as artifacts, by platform. */
  readonly artifacts: ReadonlyMap<string, string>;
}

/** May be repeated. */
export async function stageOnMember(
  api: Api,
  { name, release }: MemberView,
  { bundles, artifacts }: BundleSources,
  report: (text: string) => void,
): Promise<void> {
  const platform = release?.running.platform;
  const bundle = bundles.find((each) => each.release.platform === platform);
  if (bundle === undefined)
    throw new Failure(exit.rejected, `there is no bundle for ${name}, which is ${platform}`, "add one with --to");
  const { id } = bundle.release;
  // A member that holds the release needs no upload. With signers it gets one anyway, because its copy may have other files than were
  // signed; only its previous release is taken as it is.
  const isHeld = release?.staged.some((staged) => staged.id === id) === true;
  if (isHeld && (id === release.previous || !(await hasSigners(api)))) return;
  const archive = await bundle.archive();
  const unpack = async (): Promise<void> => {
    report(`${name}: unpacking and testing the bundle`);
    await clientOf(api).upgrades.stage({ body: { id, sha256: archive.sha256 }, timeoutMs: stagingMs });
  };
  const canUseArtifact = artifacts.has(bundle.release.platform) && stagesFromArtifacts(release?.running.levels.newest ?? 1);
  if (canUseArtifact && (await findsBundle(unpack))) return;
  await upload(api, archive, (percent) => report(`${name}: sending the bundle, ${percent} %`));
  await unpack();
}

/** False if the member could not get a copy of the artifact. Any other refusal is thrown. */
async function findsBundle(unpack: () => Promise<void>): Promise<boolean> {
  try {
    await unpack();
    return true;
  } catch (error) {
    if (error instanceof Failure && error.reason === "not_found") return false;
    throw error;
  }
}

/** A member without this route has no signers. Any other failure says nothing of signers, and ends the upgrade. */
async function hasSigners(api: Api): Promise<boolean> {
  try {
    return (await clientOf(api).signers.get()).policy !== null;
  } catch (error) {
    if (error instanceof Failure && error.reason === "not_found") return false;
    throw error;
  }
}

const partBytesMin = 32 * 1024;

/** Parts grow while the connection is fast, and shrink when it is slow, so that no request times out. */
async function upload(api: Api, { file, sha256, bytes }: Archive, onPercent: (percent: number) => void): Promise<void> {
  const handle = await open(file);
  try {
    let partBytes = partBytesMin;
    for (let offset = 0, sent = 0; offset < bytes; sent += partBytes) {
      if (sent > 3 * bytes + bundlePartBytesMax)
        throw new Failure(exit.rejected, "somebody else sends another bundle", "run this again later");
      onPercent(Math.floor((4 * offset) / bytes) * 25);
      const { buffer, bytesRead } = await handle.read(Buffer.alloc(partBytes), 0, partBytes, offset);
      const began = performance.now();
      const options = { body: buffer.subarray(0, bytesRead), timeoutMs: partMs };
      offset = (await clientOf(api).bundles.upload({ query: { sha256, offset }, ...options })).received;
      const isFast = performance.now() - began < partMs / 10;
      partBytes = isFast ? Math.min(bundlePartBytesMax, 2 * partBytes) : Math.max(partBytesMin, partBytes / 2);
    }
  } finally {
    await handle.close();
  }
}
