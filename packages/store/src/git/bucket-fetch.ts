/** Clones the bundles of a bucket (bundle-chain.ts). Where the newest backup cannot be read, no older one is taken unless it is named. */
import { bundleHeader, packInBundle } from "./bundle.ts";
import { type Bundle, type Chain, findChain, hasKey, historyPrefix, listHeads, parseBundles, shortId } from "./bundle-chain.ts";
import type { Oid } from "./object.ts";
import { Refused } from "./remote-faults.ts";
import { storePack } from "./remote-fetch.ts";
import { NoSuchCommit, Repository } from "./repository.ts";
import type { SealedBucket } from "./sealed-bucket.ts";
import type { Transfer } from "./transfer.ts";

/**
 * Fills `dir` with the history that has the commit, which is named as a person does. Rejects with {@link Refused}, {@link NoSuchCommit},
 * ProtocolFault, Unreachable, ObjectDamaged, or what the file system says.
 */
export async function cloneBucket(
  bucket: SealedBucket,
  dir: string,
  wanted: string,
  transfer: Transfer,
): Promise<{ readonly repository: Repository; readonly commit: Oid }> {
  const repository = await Repository.create(dir);
  let bundles = parseBundles(await bucket.list(historyPrefix));
  for (;;) {
    try {
      for (const chain of chooseChains(bundles, bucket.keyId, wanted)) {
        await fetchChain(bucket, chain, repository, transfer);
        const commit = await repository.resolve(wanted).catch(nullIfNoSuchCommit);
        if (commit !== null) return { repository, commit };
      }
      throw new NoSuchCommit(`no backup that this cluster secret opens has the commit ${wanted}`);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      // A push may have replaced bundles since they were listed.
      const present = parseBundles(await bucket.list(historyPrefix));
      if (present[0]?.path === bundles[0]?.path) throw error;
      bundles = present;
    }
  }
}

/** The chains that may have the commit, the likeliest first. */
function chooseChains(bundles: readonly Bundle[], keyId: string, wanted: string): readonly Chain[] {
  const chains = bundles.filter((bundle) => hasKey(bundle, keyId)).flatMap((tip) => findChain(bundles, tip) ?? []);
  if (wanted === "HEAD" || wanted === "main") return [chooseNewest(bundles, chains, keyId)];
  // A chain that ends at the commit does without the later bundles, which may be damaged.
  const exact = chains.find(({ tip }) => tip.as.startsWith(wanted.toLowerCase()));
  const continued = new Set(chains.flatMap((chain) => chain.bundles.slice(0, -1)));
  return exact === undefined ? chains.filter(({ tip }) => !continued.has(tip)) : [exact];
}

function chooseNewest(bundles: readonly Bundle[], chains: readonly Chain[], keyId: string): Chain {
  const heads = listHeads(bundles);
  if (heads.length === 0) throw new Refused("it has no backup of the cluster");
  const [readable] = chains;
  const fallback = readable === undefined ? "" : `; the newest that can be read is commit ${shortId(readable.tip.as)}`;
  if (!heads.every((head) => hasKey(head, keyId)))
    throw new Refused(`its newest backup is under another cluster secret, as after a rotation${fallback}`);
  const [newest, ...rivals] = chains.filter(({ tip }) => heads.includes(tip));
  if (newest === undefined) throw new Refused(`a bundle that its newest backup needs is missing${fallback}`);
  if (rivals.length === 0) return newest;
  const commits = [newest, ...rivals].map(({ tip }) => shortId(tip.as)).join(" and ");
  throw new Refused(`pushes have crossed, so the commits ${commits} are both its newest`);
}

async function fetchChain(
  bucket: SealedBucket,
  { bundles, tip }: Chain,
  repository: Repository,
  transfer: Transfer,
): Promise<void> {
  let base: Oid | null = null;
  for (const bundle of bundles) {
    await storePack(repository, packInBundle(bucket.read("bundles", bundle), bundleHeader(bundle.as, base)), transfer);
    base = bundle.as;
  }
  await repository.moveHead(await repository.head(), tip.as);
}

function nullIfNoSuchCommit(error: unknown): null {
  if (error instanceof NoSuchCommit) return null;
  throw error;
}
