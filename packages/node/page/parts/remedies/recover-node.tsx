/** What `aether node recover` does. Each run plans from what is still on the node, so a tab that is closed halfway loses nothing. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { CatalogShown, JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { Stakes } from "@aether/core/internal/cluster/consent/shapes";
import {
  formatRecovery,
  hasReadyPeerBesides,
  isAnswering,
  isLostWith,
  isUnplaceable,
  planRecovery,
  selectVolumes,
  warnOfOlderFiles,
  type VolumeRecovery,
} from "@aether/core/internal/storage/recovery/plan";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { call, failure, problemOf } from "../../data/api.ts";
import { shown } from "../../data/state.ts";
import { aether } from "../../text/command.ts";
import { volumeNameOf } from "../../text/volumes.ts";
import type { Running } from "../action.tsx";
import { TypedName } from "../guards.tsx";
import { PlanLines, PlannedAction } from "../planned-action.tsx";
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { bringVolumesBack, type RecoveryClient } from "@aether/core/internal/storage/recovery/bring-back";
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";

export const RecoverNode = ({ node }: { readonly node: string }) => (
  <PlannedAction
    label="Recover"
    question={`Bring the data of ${node} back on other nodes?`}
    command={aether`node recover ${node}`}
    path={apiPaths.fences.confirm(node)}
    read={() => readPlan(node)}
    terms={(plan) => plan.map((volume) => formatRecovery(volume, 0))}
    apply={(plan, running) => recover(node, plan, running)}
    done={`The volumes of ${node} are back, and their instances start.`}
  >
    {(plan) => (
      <>
        <p>Unless {node} answers from a new machine, this takes your word that its host is off, and stays off.</p>
        <PlanLines lines={[...plan.map((volume) => formatRecovery(volume, shown().now)), ...warnOfOlderFiles(plan)]} />
        <p>
          This tab requests one volume after the other. If you close or reload it, press Recover again for those that are left.
        </p>
        <TypedName name={node} />
      </>
    )}
  </PlannedAction>
);

const readVolume = (id: string) => call<VolumeShown>(apiPaths.workloads.volume(id));
const readCatalog = (id: string) => call<CatalogShown>(apiPaths.volumeBackups.get(id));
const post = <T,>(path: string, body: object) => call<T>(path, { method: "POST", body });
const pause = () => new Promise((resolve) => setTimeout(resolve, 1_000));

function nullIfNotFound(error: unknown): null {
  if (problemOf(error).reason === "not_found") return null;
  throw error;
}

async function readLostVolumes(node: string) {
  const stakes = await call<Stakes>(apiPaths.stakes.node(node));
  const onOwnDisk = await Promise.all(stakes.volumes.map(({ volume }) => readVolume(volume)));
  const listed = await call<{ readonly volumes: readonly VolumeShown[] }>(apiPaths.workloads.volumes);
  const volumes = [...onOwnDisk, ...listed.volumes.filter(({ driver }) => isOnCloudDisk(driver))];
  return selectVolumes(node, volumes, isAnswering(await call<FenceShown>(apiPaths.fences.get(node))));
}

async function readPlan(node: string): Promise<readonly VolumeRecovery[]> {
  const answering = shown().nodes.filter(
    ([name, , , , health]) => name !== node && !["suspected", "lost", "fenced"].includes(health),
  );
  const answeringNodes = answering.map(([name]) => name);
  const plan: VolumeRecovery[] = [];
  for (const volume of (await readLostVolumes(node)).volumes) {
    const workload = volume.workload
      ? await call<WorkloadShown>(apiPaths.workloads.get(volume.workload)).catch(nullIfNotFound)
      : null;
    const hasReadyPeers = hasReadyPeerBesides(node, workload);
    plan.push(planRecovery(volume, { ...(await readCatalog(volume.id)), answeringNodes, hasReadyPeers }));
  }
  return plan;
}

async function recover(node: string, plan: readonly VolumeRecovery[], { report }: Running): Promise<void> {
  const fence = await call<FenceShown>(apiPaths.fences.get(node));
  const { isNodeBack } = await readLostVolumes(node);
  if (fence.state !== "proven" && !isNodeBack) await post(apiPaths.fences.confirm(node), { because: "its host is dead" });
  const reportWait = (why: string): void => report({ text: `${why}. Keep this tab open.` });
  const client: RecoveryClient = {
    readVolume,
    readCatalog,
    isLost: (volume) => isStillLost(node, volume),
    requestPromotion: (volume, body) => post(apiPaths.workloads.promoteVolume(volume), body),
    awaitPromotion: (volume, _from, to) => awaitPromotion(volume, to, reportWait),
    requestJob: async (volume, task, consent) =>
      (await post<{ answer: { job: string } }>(apiPaths.volumeBackups.request(volume), { task, ...consent })).answer.job,
    awaitRestore: (job) => awaitRestore(job, reportWait),
    describeFailure: (error) => problemOf(error).message,
  };
  const notBack = (await bringVolumesBack(client, plan)).map(({ what, command }) => `${what} (${command})`);
  if (notBack.length > 0) throw failure(`not all data is back: ${notBack.join("; ")}`, "see the pages of those volumes");
}

/** The consent was for a dead node. One that has returned may have data that is newer than the backup. */
async function isStillLost(node: string, id: string): Promise<boolean> {
  const volume = await readVolume(id);
  if (!isLostWith(node, volume)) return false;
  const fence = await call<FenceShown>(apiPaths.fences.get(node));
  if (volume.lost === undefined && isAnswering(fence)) throw failure(`${node} answers, so its data is left as it is`, "");
  return true;
}

async function awaitPromotion(id: string, to: string, reportWait: (why: string) => void): Promise<void> {
  reportWait(`${to} unpacks and verifies its copy of ${shownVolumeName(await readVolume(id))}`);
  while ((await readVolume(id)).replication?.promoting === true) await pause();
  if ((await readVolume(id)).node !== to) throw failure(`${to} could not use its copy`, "");
}

async function awaitRestore(id: string, reportWait: (why: string) => void): Promise<void> {
  const since = performance.now();
  for (; ; await pause()) {
    const job = await call<JobShown>(apiPaths.volumeBackups.job(id));
    const { state, endedAt, waiting, outcome } = job;
    if (state === "succeeded") return;
    if (endedAt !== null) throw failure(outcome.fault ?? `its restore has ended as ${state}`, "");
    if (isUnplaceable(job, performance.now() - since)) {
      await post(apiPaths.volumeBackups.cancel(id), {});
      throw failure(waiting ?? "", "");
    }
    reportWait(`${volumeNameOf(job)}: ${waiting ?? "it is being restored"}`);
  }
}
