/** A new node takes the release that the cluster was upgraded to, before it joins. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { compareVersions, checkFeatureLevel } from "@aether/core/internal/cluster/upgrade/versions";
import { trustInSent, type SentTrust, type Trust } from "@aether/core/internal/identity/signature/trust";
import type { Endorsement } from "@aether/core/internal/identity/signature/signer-policy";
import { openHttpClient, type HttpClient } from "../client/http-client.ts";
import type { Log } from "../../base/process/log.ts";
import type { ClientTlsOptions } from "../../base/pki/tls.ts";
import type { PeerStatus } from "../member/peer-status.ts";
import { nothingSelected, type ReleaseFolder } from "./folder.ts";
import { admitSigned } from "./release-trust.ts";
import { testMember } from "./self-test.ts";
import { stageBundle } from "./staging.ts";
import { lackOfRoom } from "./upload.ts";

export interface Follower {
  readonly folder: ReleaseFolder;
  readonly running: AetherRelease;
  readonly tls: ClientTlsOptions;
  readonly dialAt: (address: string) => string;
  readonly log: Log;
  /** Another release is selected. */
  readonly restart: (why: string) => void;
}

type Status = Pick<PeerStatus, "selected" | "address" | "clusterLevel">;

/** Null when this program is the one to join with; otherwise what is waited for. */
export async function followCluster(f: Follower, statuses: readonly Status[]): Promise<string | null> {
  const id = releaseOfMost(statuses);
  if (id !== null && id !== f.running.id) {
    const holders = statuses.filter(({ selected }) => selected?.id === id && selected.platform === f.running.platform);
    try {
      await fetchRelease(
        f,
        id,
        holders.flatMap(({ address }) => (address === undefined ? [] : [f.dialAt(address)])),
      );
      await f.folder.select({ ...nothingSelected, current: id });
      f.restart(`the cluster runs ${id}`);
      return `restarting as ${id}`;
    } catch (error) {
      f.log.warn("release-not-fetched", { release: id, why: errorText(error) });
    }
  }
  return checkFeatureLevel(f.running, Math.max(1, ...statuses.map(({ clusterLevel = 1 }) => clusterLevel)))?.message ?? null;
}

/** The release that most members have selected; in a tie, the newer one. Null when most run what was installed. */
export function releaseOfMost(statuses: readonly Status[]): string | null {
  const ids = statuses.map(({ selected }) => selected?.id ?? null);
  const count = (id: string | null): number => ids.filter((one) => one === id).length;
  return ids.toSorted((a, b) => count(b) - count(a) || compareVersions(b ?? "0.0.0", a ?? "0.0.0"))[0] ?? null;
}

async function fetchRelease({ folder, running, tls, log }: Follower, id: string, endpoints: readonly string[]): Promise<void> {
  if (endpoints.length === 0) throw new Error(`no member has it for ${running.platform}`);
  const full = await lackOfRoom(folder);
  if (full !== null) throw new Error(full.message);
  log.info("release-fetching", { release: id });
  const client = openHttpClient({ endpoints, tls });
  try {
    // The cluster's release may be older than the installed one: a person has chosen it.
    const admit = admitSigned({ trust: await fetchTrust(client) });
    const answer = await client.bytes(apiPaths.bundles.download(id));
    if (!answer.ok) throw new Error(answer.rejection.message);
    const archive = folder.scratch("fetched.tar.gz");
    await pipeline(answer.bytes, createWriteStream(archive));
    await stageBundle(folder, archive, id, testMember, admit);
  } finally {
    client.close();
    await folder.clearScratch();
  }
}

/** Stale rows will do: the quorum may be waiting for this very node. */
async function fetchTrust(client: HttpClient): Promise<Trust> {
  const answer = await client.call("GET", `${apiPaths.signatures.list}?consistency=stale`);
  if (!answer.ok) throw new Error(`the signers cannot be read: ${answer.rejection.message}`);
  const { policy, subjects } = answer.body as Pick<SentTrust, "policy"> & { readonly subjects: readonly Endorsement[] };
  return trustInSent({ policy, endorsements: subjects });
}
