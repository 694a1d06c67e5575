/**
 * Pushes to a bucket, as git bundles (bundle-chain.ts). Not every store has conditional writes, so the order of the steps keeps a history
 * safe:
 *
 * 1. List the bundles, and refuse a head that is no commit of ours.
 * 2. Add a bundle with the next number. Its name has its commit, so it overwrites nobody else's.
 * 3. List again. The push has succeeded only if that bundle is the one head. Of two pushes that cross, at least the later one sees the
 *    other, and begins again; both bundles stay.
 * 4. Only then remove the bundles of our history that the new chain does not need.
 */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { findCommitsAhead } from "./ahead.ts";
import { bundleHeader } from "./bundle.ts";
import {
  findChain,
  formatBundlePath,
  hasKey,
  historyFolder,
  historyPrefix,
  listHeads,
  parseBundles,
  shortId,
} from "./bundle-chain.ts";
import type { Bundle, BundleName, Chain } from "./bundle-chain.ts";
import type { Oid } from "./object.ts";
import { withOutgoingPack } from "./outgoing.ts";
import type { HowToPush, Line } from "./push-line.ts";
import { Contested, Diverged } from "./remote-faults.ts";
import type { Repository } from "./repository.ts";
import type { SealedBucket } from "./sealed-bucket.ts";
import type { Pushing, Sent } from "./transfer.ts";

/** A clone makes one request for each bundle. */
export const chainLengthMax = 32;

/** The commits of a new bundle, and the bundle that it continues: none for a full one. */
interface Contents {
  readonly line: Line;
  readonly base: Bundle | null;
}

/** Rejects with {@link Diverged}, {@link Contested}, Refused or Unreachable, or with what the disk here says. */
export async function pushBucket(pushing: Pushing, bucket: SealedBucket, how: HowToPush): Promise<Sent> {
  const { head } = pushing;
  const bundles = parseBundles(await bucket.list(historyPrefix));
  const heads = listHeads(bundles);
  const foreign = await findForeign(pushing, heads, how);
  if (foreign !== undefined && !how.force && !how.append) throw new Diverged(bucket.where, foreign.as);

  // Another cluster's history, and ours under an earlier secret, stay in their folders: an older recovery file opens only those.
  const continued = foreign === undefined ? heads.find((bundle) => hasKey(bundle, bucket.keyId)) : undefined;
  const chain = continued !== undefined && heads.length === 1 ? findChain(bundles, continued) : null;
  if (chain?.tip.commit === head) return { pushed: head, as: chain.tip.as, objects: 0, bytes: 0 };

  const number = (heads[0]?.number ?? 0) + 1;
  const folder = continued?.folder ?? historyFolder(number, bucket.keyId);
  const { path, ...sent } = await upload(pushing, bucket, await chooseContents(pushing, chain), { folder, number });

  const unneeded = await confirm(bucket, path);
  const isReplacing = foreign !== undefined && how.force;
  // A store that forbids deletion still takes backups. The next push tries again.
  await removeAll(bucket, isReplacing ? unneeded : unneeded.filter((bundle) => bundle.folder === folder)).catch(() => undefined);
  return sent;
}

async function findForeign(
  { repository, head }: Pushing,
  heads: readonly Bundle[],
  { before }: HowToPush,
): Promise<Bundle | undefined> {
  for (const bundle of heads) {
    const { common, cut } = await findCommitsAhead(repository, head, (oid) => oid === bundle.commit);
    if (common !== null) continue;
    // Our last push may have been cut off here since. The time tells that from a repository that is behind the bucket.
    const isCutOff = cut !== null && bundle.commit === before?.commit && bundle.seconds <= (await secondsOf(repository, cut));
    if (!isCutOff) return bundle;
  }
  return undefined;
}

async function chooseContents({ repository, head }: Pushing, chain: Chain | null): Promise<Contents> {
  const base = chain && chooseBase(chain);
  const ahead = await findCommitsAhead(repository, head, (oid) => oid === base?.commit);
  if (base !== null && ahead.common !== null)
    return { line: { ...ahead, copied: base.as === base.commit ? null : { parent: base.as } }, base };
  // Git clones no bundle whose oldest commit lacks its parent, so a history that was cut off goes as copies.
  return { line: { ...ahead, copied: ahead.cut === null ? null : { parent: null } }, base: null };
}

/**
 * A full bundle drops what `[backup] keep` has cut off. It is written once the increments outweigh the last one, so it costs at most what
 * has been pushed since. Until then, a chain that gets too long has its increments replaced by one.
 */
function chooseBase({ full, bundles, tip }: Chain): Bundle | null {
  const incrementBytes = bundles.reduce((sum, { bytes }) => sum + bytes, 0) - full.bytes;
  if (incrementBytes > full.bytes) return null;
  return bundles.length < chainLengthMax ? tip : full;
}

/** The bundle is encrypted into a file first, because the request's signature covers its hash. */
function upload(
  { repository, head, transfer }: Pushing,
  bucket: SealedBucket,
  { line, base }: Contents,
  place: Pick<BundleName, "folder" | "number">,
): Promise<Sent & { readonly path: string }> {
  return withOutgoingPack(repository, line, transfer.steps, async ({ path: pack, as, objects }) => {
    const hash = createHash("sha256");
    async function* plain(): AsyncIterable<Buffer> {
      yield bundleHeader(as, base?.as ?? null);
      yield* createReadStream(pack);
    }
    async function* hashed(pieces: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
      for await (const piece of pieces) {
        hash.update(piece);
        yield piece;
        if (transfer.steps.due) await transfer.steps.rest();
      }
    }
    const file = `${pack}.bundle`;
    await pipeline(hashed(await bucket.encrypt("bundles", plain())), createWriteStream(file));

    const { size: bytes } = await stat(file);
    const seconds = await secondsOf(repository, head);
    const path = formatBundlePath({ ...place, seconds, commit: head, as, base: base && shortId(base.as) });
    const stream = createReadStream(file);
    await bucket.put(path, { stream, bytes, sha256: hash.digest("hex") }).finally(() => stream.destroy());
    return { path, pushed: head, as, objects, bytes };
  });
}

/** Throws unless this bundle is the one head, and its chain is whole. Returns all other bundles. */
async function confirm(bucket: SealedBucket, path: string): Promise<readonly Bundle[]> {
  const bundles = parseBundles(await bucket.list(historyPrefix));
  const [only, ...rivals] = listHeads(bundles);
  const chain = only?.path === path && rivals.length === 0 ? findChain(bundles, only) : null;
  if (chain === null) throw new Contested(`somebody else is writing to ${bucket.where}`);
  return bundles.filter((bundle) => !chain.bundles.includes(bundle));
}

async function removeAll(bucket: SealedBucket, bundles: readonly Bundle[]): Promise<void> {
  for (const { path } of bundles) await bucket.remove(path);
}

const secondsOf = async (repository: Repository, oid: Oid): Promise<number> => (await repository.commit(oid)).at;
