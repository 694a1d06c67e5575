import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { groupsFor } from "./pending-notifications.ts";
import { isSameAudience, receivers, type ReceiverRow } from "./state.ts";
import type { ReceiverSpec } from "./target.ts";

const receiversMax = 32;

export const noSuchReceiver = (name: string): Rejection =>
  reject("not_found", `there is no receiver ${name}`, "see: aether alert receiver list");

/** A member's receipt may come after the receiver was removed. */
const ofReceiver =
  <C extends Command>(rule: (row: ReceiverRow, command: C, world: World, at: number) => readonly DomainEvent[]) =>
  (world: World, command: C, { actor, at }: DecideContext) => {
    const row = world.get(receivers, command.id)?.row;
    if (row !== undefined) return { events: rule(row, command, world, at) };
    return actor.role === "member" ? { events: [] } : noSuchReceiver(command.id);
  };

const observed = (id: string, row: ReceiverRow, fault: string) =>
  (row.fault?.text ?? "") === fault ? [] : [events.ReceiverObserved.of(id, { fault })];

export function eventsToSet(id: string, row: ReceiverRow | undefined, spec: ReceiverSpec): readonly DomainEvent[] {
  const decided: DomainEvent[] = [events.ReceiverSet.of(id, { spec })];
  if (row === undefined) return decided;
  // A pending message was composed for the old audience.
  if (row.pending !== null && !isSameAudience(row.spec, spec)) decided.push(events.NotificationAbandoned.of(id, {}));
  // The fault was the old target's, and the next attempt may be far off.
  if (!isSameJson(row.spec.target, spec.target)) decided.push(...observed(id, row, ""));
  return decided;
}

export const receiverRules = [
  commands.SetReceiver.decidedBy((world, { id, spec }) => {
    const row = world.get(receivers, id)?.row;
    const { target } = spec;
    if (isSameJson(row?.spec, spec)) return { events: [] };
    if (row === undefined && world.count(receivers) >= receiversMax)
      return reject(
        "too_large",
        `a cluster has at most ${receiversMax} receivers`,
        "remove one first; see: aether alert receiver list",
      );
    if (target.type === "email" && (target.user === undefined) !== (target.password === undefined))
      return reject("invalid", `receiver ${id}: user and password go together`, "give both, or none");
    if (spec.repeatMs > 0 && spec.repeatMs < 60_000)
      return reject("invalid", `receiver ${id}: reminders are at least a minute apart`, "0 switches them off");
    return { events: eventsToSet(id, row, spec) };
  }),
  commands.PauseReceiver.decidedBy(
    ofReceiver(({ paused }, { id }) => (paused === "operator" ? [] : [events.ReceiverPaused.of(id, { why: "operator" })])),
  ),
  // A message that has waited through the pause makes way for one that is up to date.
  commands.ResumeReceiver.decidedBy(
    ofReceiver(({ paused, pending }, { id }) =>
      paused === null
        ? []
        : [events.ReceiverResumed.of(id, {}), ...(pending === null ? [] : [events.NotificationAbandoned.of(id, {})])],
    ),
  ),
  commands.RemoveReceiver.decidedBy(ofReceiver((_row, { id }) => [events.ReceiverRemoved.of(id, {})])),
  commands.TestReceiver.decidedBy(ofReceiver((_row, { id }) => [events.ReceiverTestRequested.of(id, {})])),
  commands.OrderNotification.decidedBy(
    ofReceiver((row, { id, reminder }, world, at) => {
      const groups = row.pending === null && row.paused === null ? groupsFor(world, row, reminder) : [];
      return groups.length === 0
        ? []
        : [events.NotificationOrdered.of(id, { message: { cluster: clusterOf(world), at, groups } })];
    }),
  ),
  commands.RecordNotification.decidedBy(
    ofReceiver((row, { id, request, outcome, fault }) => {
      if (row.pending?.index !== request) return [];
      if (outcome === "delivered") return [events.NotificationDelivered.of(id, { fault })];
      return outcome === "failed" ? observed(id, row, fault) : [events.NotificationAbandoned.of(id, {})];
    }),
  ),
  commands.RecordReceiverTest.decidedBy(
    ofReceiver((row, { id, request, fault }) => {
      if (row.test?.index !== request || row.test.fault !== null) return [];
      const tested = events.ReceiverTested.of(id, { fault });
      const failsStill = row.fault !== null && fault !== "";
      return failsStill ? [tested, ...observed(id, row, fault)] : [tested];
    }),
  ),
  commands.RecordHeartbeat.decidedBy(ofReceiver((row, { id, fault }) => observed(id, row, fault))),
];

export function clusterOf(world: World): events.Message["cluster"] {
  const { name = "", clusterId: id = "" } = theCluster(world)?.row ?? {};
  return { name, id };
}
