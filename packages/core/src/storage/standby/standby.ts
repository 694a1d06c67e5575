/** The noun `standby` (docs/internals/storage.md). A backup leaves it out: a standby is made anew. */
import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { levelFor } from "../../kernel/features.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { sees } from "../../kernel/tenancy.ts";
import { isNewer, type NounView } from "../../kernel/view.ts";
import { loginPathsOf } from "../../workloads/secret/registry-login.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { ReportStandby, ReviewStandby, SwitchToStandby } from "./commands.ts";
import { standbyImpossible, standbyMissing } from "./conditions.ts";
import { standbyEvents, StandbyReported, StandbySwitchoverOrdered } from "./events.ts";
import type { StandbyOrder } from "./order.ts";
import { reviewStandby } from "./review.ts";
import { standbyRoutes } from "./routes.ts";
import { evolveStandby, listStandbysOn, standbyOf, standbys, type StandbyRow } from "./state.ts";
import { findObstacle } from "./switchover.ts";
import { standbysInView } from "./view-key.ts";

const report = ReportStandby.decidedBy((world, { id, stamp, state }, { actor }) => {
  const row = world.get(standbys, id)?.row;
  if (row === undefined || !isSameJson(state.round, row.round)) return nothing;
  const by = (["primary", "standby"] as const).find((role) => row[role].node === actor.name);
  if (by === undefined || world.get(agents, actor.name)?.row.incarnation !== row[by].incarnation) return nothing;
  const last = row.reports[by];
  if (!isNewer(stamp, last?.stamp)) return reject("stale", `the standby of ${nameOfVolume(world, id)} has a newer receipt`);
  return isSameJson(last?.state ?? null, state) ? nothing : { events: [StandbyReported.of(id, { by, stamp, state })] };
});

const review = ReviewStandby.decidedBy((world, { id }, { at }) => ({ events: reviewStandby(world, id, at) }));

const switchOver = SwitchToStandby.decidedBy((world, { id }, { actor }) => {
  const volume = world.get(volumes, id);
  if (volume === undefined || !sees(actor, volume.row.tenant)) return noVolume(id);
  if (volume.row.promotion !== null || standbyOf(world, volume)?.switchover != null) return nothing;
  const obstacle = findObstacle(world, volume);
  if (obstacle === null) return { events: [StandbySwitchoverOrdered.of(id, {})] };
  const name = nameOfVolume(world, id);
  return reject("conflict", `${name} cannot switch over: ${obstacle.why}`, `see: aether volume show ${name}`);
});

const view: NounView<StandbyRow, StandbyOrder> = {
  key: standbysInView,
  to: { index: "view" },
  needs: () => levelFor("standby"),
  render: ({ begun, state, round, primary, standby, database, instance, reports, switchover }) => ({
    standbyId: `aether_${begun.generation}_${begun.index}`,
    state,
    round,
    primary: { node: primary.node, key: primary.key, endpoint: reports.primary?.state.endpoint ?? null },
    standby: { node: standby.node, key: standby.key },
    database,
    instance,
    switchover: switchover?.index ?? null,
  }),
  receipt: ReportStandby.type,
};

const controller: Controller = {
  name: "standbys",
  reconcile: (world, wakeup, now) =>
    reviewEach(world, wakeup, [standbys], (id) => (reviewStandby(world, id, now).length > 0 ? [ReviewStandby.of(id, {})] : [])),
};

/** The workload is the user of these secrets, so a standby holds up no removal. */
export const standbyGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    listStandbysOn(world, agent).flatMap(({ row: { instance } }) => {
      const tenant = instance.tenant ?? undefined;
      return [...secretPathsOf(instance.template, tenant), ...loginPathsOf(instance.template.image, tenant)];
    }),
  usersOf: () => [],
};

export const standby = defineNoun({
  ...standbys,
  events: standbyEvents,
  commands: [report, review, switchOver],
  evolve: evolveStandby,
  routes: [standbyRoutes],
  view,
  conditions: [standbyMissing, standbyImpossible],
  controller,
});
