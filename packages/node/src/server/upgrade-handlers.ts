/** The API's endpoints of upgrades (core/api/upgrades.ts declares them). */
import { AetherApi } from "@aether/core/api/api";
import type { FinalizeAnswer, TrialRequest } from "@aether/core/api/upgrades";
import { reject, type Rejection } from "@aether/core/kernel/command";
import { unannounced } from "@aether/core/upgrade/decide";
import { upgradeOf } from "@aether/core/upgrade/state";
import type { Answer } from "@aether/store/types";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import type { Aetherd } from "../daemon/aetherd-process.ts";
import { ownStatus } from "../daemon/own-status.ts";
import { clusterRow } from "../member/rows.ts";
import { settledLevel } from "../member/levels.ts";
import { gatherStatuses, type PeerStatus } from "../member/peer-status.ts";
import type { Running } from "./handler-parts.ts";
import { restartAfterAnswer } from "./member-handlers.ts";
import { readPoint, type OperationDeps } from "../gateway/operations.ts";

const peerStatusMs = 2_000;

export const upgradesGroup = (d: Aetherd, running: Running) =>
  HttpApiBuilder.group(AetherApi, "upgrades", (group) =>
    group
      .handle("show", ({ query }) =>
        running(async (o) => {
          const index = await readPoint(o, query.consistency ?? "linearizable");
          return typeof index === "number" ? { index, upgrade: upgradeOf(o.store.world, d.configuration.cluster.name) } : index;
        }),
      )
      .handle("stage", ({ payload: { id, sha256 } }) =>
        running(async (o) => (await notWanted(o, id)) ?? d.releases.stage(id, sha256)),
      )
      .handle("trial", ({ payload }) => running((o) => beginTrial(d, o, payload)))
      .handle("finalize", () => running((o) => finalize(d, o))),
  );

async function notWanted(o: OperationDeps, id: string): Promise<Rejection | null> {
  const read = await readPoint(o, "linearizable");
  return typeof read === "number" ? unannounced(o.store.world, id) : read;
}

async function allStatuses(d: Aetherd, { store }: OperationDeps): Promise<readonly [PeerStatus, ...PeerStatus[]]> {
  return [
    ownStatus(d),
    ...(await gatherStatuses(d.http, d.configuration.cluster.id, d.book.others(store.world, []), peerStatusMs)),
  ];
}

async function beginTrial(
  d: Aetherd,
  o: OperationDeps,
  trial: typeof TrialRequest.Type,
): Promise<{ started: number } | Rejection> {
  const refusal = (await notWanted(o, trial.id)) ?? (await d.releases.activate(trial, () => allStatuses(d, o)));
  return refusal ?? restartAfterAnswer(d, `an operator asked for release ${trial.id}`);
}

async function finalize(d: Aetherd, o: OperationDeps): Promise<typeof FinalizeAnswer.Type | Rejection> {
  const index = await readPoint(o, "linearizable");
  if (typeof index !== "number") return index;
  const statuses = await allStatuses(d, o);
  const from = clusterRow(o.store.world)?.featureLevel ?? 1;
  const level = settledLevel(o.store, statuses, 0);
  if (level === null)
    return statuses.every((one) => (one.level ?? 1) <= from) ? { index, from, level: from } : notEverybody(statuses, from);
  const command = { type: "RaiseFeatureLevel", id: d.configuration.cluster.name, level };
  // One try: by a later one a member may have gone back.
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
    return (heard.level ?? 1) <= from ? [`${name} runs ${heard.build}`] : [];
  });
  const why = reasons.length === 0 ? "the members are changing" : reasons.join(", ");
  return reject(
    "conflict",
    `the feature level stays at ${from}: ${why}`,
    "every member must run the new version: aether cluster upgrade",
  );
}
