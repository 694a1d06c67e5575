/** Counts a tenant's unfinished uploads on this member against its quota. A client can send parts without ever asking to record them. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import { artifactQuotaRefusal } from "@aether/core/internal/workloads/artifact/quota";
import type { ArtifactFolder } from "../../agent/workloads/artifacts/folder.ts";

interface Upload {
  readonly bytes: number;
  readonly lastPartAt: number;
}

/** An upload without a part for so long is given up if another of its tenant needs the room. Otherwise it can be resumed for a day. */
const idleMs = 30_000;
const uploadsMax = 64;

export class TenantUploads {
  readonly #folder: ArtifactFolder;
  readonly #now: () => number;
  /** By tenant and digest. */
  readonly #uploads = new Map<string, Map<string, Upload>>();

  constructor(folder: ArtifactFolder, now = (): number => performance.now()) {
    this.#folder = folder;
    this.#now = now;
  }

  /** Call it before each part is stored. It reserves the artifact's whole size, or refuses. */
  async admit(world: World, tenant: string, digest: string, bytes: number): Promise<Rejection | null> {
    const uploads = this.#uploads.getOrInsertComputed(tenant, () => new Map<string, Upload>());
    let refusal = findRefusal(world, tenant, uploads, digest, bytes);
    if (refusal !== null) {
      await this.#dropIdle(world, uploads, digest);
      refusal = findRefusal(world, tenant, uploads, digest, bytes);
    }
    // The largest size counts, because the parts that were sent under it are still on the disk.
    if (refusal === null)
      uploads.set(digest, { bytes: Math.max(bytes, uploads.get(digest)?.bytes ?? 0), lastPartAt: this.#now() });
    return refusal;
  }

  /** A whole file that never gets a name counts until the collection of garbage has taken it, within minutes. */
  async #dropIdle(world: World, uploads: Map<string, Upload>, keptDigest: string): Promise<void> {
    for (const [digest, { lastPartAt }] of uploads) {
      if (digest === keptDigest || this.#now() - lastPartAt < idleMs || this.#folder.isBusy(digest)) continue;
      if (world.get(artifacts, digest) === undefined && (await this.#folder.sizeOf(digest)) !== undefined) continue;
      await this.#folder.discardPart(digest);
      uploads.delete(digest);
    }
  }

  /** The upload has got its name, so the rows count it from now on. */
  finish(tenant: string, digest: string): void {
    this.#uploads.get(tenant)?.delete(digest);
  }
}

function findRefusal(
  world: World,
  tenant: string,
  uploads: ReadonlyMap<string, Upload>,
  digest: string,
  bytes: number,
): Rejection | null {
  const isRecorded = (each: string): boolean =>
    world.get(artifacts, each)?.row.tags.some((tag) => tenantOf(tag) === tenant) === true;
  const others = [...uploads].filter(([each]) => each !== digest && !isRecorded(each));
  if (others.length >= uploadsMax)
    return reject(
      "too_many",
      `tenant ${tenant} has ${uploadsMax} unfinished uploads at this member`,
      "wait until some have ended",
    );
  const unfinishedBytes = others.reduce((sum, [, upload]) => sum + upload.bytes, 0);
  return artifactQuotaRefusal(world, tenant, { digest, bytes }, unfinishedBytes);
}
