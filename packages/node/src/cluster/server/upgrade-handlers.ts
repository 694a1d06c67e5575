/** Handlers of the routes of upgrades. */
import { RaiseFeatureLevel } from "@aether/core/internal/cluster/cluster/commands";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { bundleRoutes, upgradeRoutes, type FinalizeAnswer } from "@aether/core/internal/cluster/upgrade/routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { unannounced } from "@aether/core/internal/cluster/upgrade/decide";
import { upgradeOf } from "@aether/core/internal/cluster/upgrade/state";
import { trustInWorld } from "@aether/core/internal/identity/signature/state";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import type { Answer } from "@aether/store/internal/types";
import { findEarlierRaise } from "../old-data/earlier-raise.ts";
import { finalFeatureLevel } from "../member/feature-levels.ts";
import type { PeerStatus } from "../member/peer-status.ts";
import { readPoint, type OperationDeps } from "../gateway/operations.ts";
import type { MemberReleases } from "../upgrade/member-releases.ts";
import { beginOwnDisruption, endOwnDisruption, restartMs } from "../upgrade/own-disruption.ts";
import { admitSigned, type AdmitRelease } from "../upgrade/release-trust.ts";
import { receiveBundle, sendBundle } from "./bundle-routes.ts";
import { handle, handleRaw, type Handler } from "./handler.ts";

export interface UpgradeParts extends OperationDeps {
  readonly cluster: { readonly name: string };
  readonly releases: MemberReleases;
  /** The path of this member's intact copy of an artifact, or null. */
  readonly findArtifactFile: (digest: string) => Promise<string | null>;
  /** This member's, then those of the others that answer. */
  readonly statuses: () => Promise<readonly [PeerStatus, ...PeerStatus[]]>;
  readonly restart: (why: string) => { readonly started: number };
}

export const upgradeHandlers: readonly Handler<UpgradeParts>[] = [
  handle(upgradeRoutes.routes.stage, async (d, { payload: { id, sha256 } }) => {
    const refusal = await notWanted(d, id);
    if (refusal !== null) return refusal;
    const findArtifact = () => d.findArtifactFile(`sha256:${sha256}`);
    return d.releases.stage(id, sha256, admit(d, upgradeOf(d.store.world, d.cluster.name)?.back), findArtifact);
  }),
  handle(upgradeRoutes.routes.trial, async (d, { payload: trial, caller }) => {
    const begun = (await notWanted(d, trial.id)) ?? (await beginOwnDisruption(d, caller, "upgrade", trial.withinMs + restartMs));
    if ("rejected" in begun) return begun;
    const refusal = await d.releases.activate(trial, d.statuses, admit(d, trial.back));
    if (refusal !== null && begun.index !== null) await endOwnDisruption(d, begun.index);
    return refusal ?? d.restart(`an operator asked for release ${trial.id}`);
  }),
  handle(upgradeRoutes.routes.finalize, finalize),
  handleRaw(bundleRoutes.routes.upload, (d, { req, res, call }) => receiveBundle(d.releases, call.url.searchParams, req, res)),
  handleRaw(bundleRoutes.routes.download, (d, { res, call }) => sendBundle(d.releases, call.url.pathname, res)),
];

const admit = ({ store, releases }: UpgradeParts, back = false): AdmitRelease =>
  admitSigned({ trust: trustInWorld(store.world), running: releases.running.id, allowOlder: back });

async function notWanted(o: OperationDeps, id: string): Promise<Rejection | null> {
  const read = await readPoint(o, "linearizable");
  return typeof read === "number" ? unannounced(o.store.world, id) : read;
}

async function finalize(o: UpgradeParts): Promise<typeof FinalizeAnswer.Type | Rejection> {
  const index = await readPoint(o, "linearizable");
  if (typeof index !== "number") return index;
  // The search can take seconds, and the statuses must be fresh.
  const earlierRaise = await findEarlierRaise(o.store, o.cluster.name);
  const statuses = await o.statuses();
  const from = featureLevelOf(o.store.world);
  const level = finalFeatureLevel(o.store, statuses);
  if (level === null)
    return statuses.every((one) => (one.level ?? 1) <= from) ? { index, from, level: from } : notEverybody(statuses, from);
  const command = RaiseFeatureLevel.of(o.cluster.name, { level, ...earlierRaise });
  // No retry: before a later try, a member may have gone back to an older release.
  const answer = await new Promise<Answer>((done) =>
    o.gateway.submit({ command, actor: { name: o.node, role: "member" }, request: null }, done),
  );
  return answer.ok ? { index: answer.index, from, level } : answer.rejection;
}

function notEverybody(statuses: readonly [PeerStatus, ...PeerStatus[]], from: number): Rejection {
  const [{ voters, learners, nodes }] = statuses;
  const reasons = [...voters, ...learners].flatMap((id) => {
    const name = nodes.find(({ member }) => member === id)?.name ?? `member ${id}`;
    const heard = statuses.find(({ member }) => member === id);
    if (heard === undefined) return [`${name} does not answer`];
    if (heard.upgrading === true) return [`${name} is being upgraded`];
    return (heard.level ?? 1) <= from || isBelowFloor(heard.level) ? [`${name} runs ${heard.build}`] : [];
  });
  const why = reasons.length === 0 ? "the members are changing" : reasons.join(", ");
  return reject(
    "conflict",
    `the feature level stays at ${from}: ${why}`,
    "every member must run the new version: aether cluster upgrade",
  );
}
