/** The next step of a standby, from the rows and its nodes' reports. order.ts states the protocol. A review takes one step. */
import { agents } from "../../cluster/agent/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { beginStandby, findTerms } from "../failover/with-standby.ts";
import { VolumeCopied } from "../volume/events.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { usedBytesOf } from "../volume/usage.ts";
import * as events from "./events.ts";
import { answerOf, hasPromotableStandby, standbyOf, standbys, type StandbyRow } from "./state.ts";
import { reviewSwitchover } from "./switchover.ts";

type Events = readonly DomainEvent[];

export function reviewStandby(world: World, id: string, now: number): Events {
  if (world.get(standbys, id) === undefined) return [];
  const volume = world.get(volumes, id);
  const standby = volume && standbyOf(world, volume);
  if (volume === undefined || standby === undefined) return [events.StandbyEnded.of(id, {})];
  // A promotion rests on the standby's state, so the primary goes on waiting until that is complete or abandoned.
  if (volume.row.promotion !== null)
    return standby.switchover === null ? [] : [events.StandbySwitchoverEnded.of(id, { why: null })];
  // A release is always safe, and writes wait for it. So it does not wait for the agents to report after a recovery.
  if (mustRelease(world, standby)) return release(world, volume, standby, now);
  const step = isSettled(world) ? (followTerms(world, volume, standby) ?? advance(world, volume, standby, now)) : null;
  return step ?? reviewSwitchover(world, volume, standby, now);
}

const needsCopy = (standby: StandbyRow): boolean =>
  answerOf(standby, "primary")?.link === "needs-copy" || answerOf(standby, "standby")?.link === "needs-copy";

const isOnDuty = (world: World, node: string): boolean => world.get(agents, node)?.row.duty === "on-duty";

/** A standby whose node is only silent stays promotable: while the primary waits for it, it lacks nothing. */
function mustRelease(world: World, standby: StandbyRow): boolean {
  if (standby.state === "following") return false;
  if (isInherited(world, standby.round.index) || needsCopy(standby) || answerOf(standby, "primary")?.link === "lost") return true;
  // A drained node may be switched off. If the primary is gone, the standby is the way on, whatever its node's duty.
  return !isOnDuty(world, standby.standby.node) && isResponding(world, standby.primary.node);
}

function release(world: World, volume: Volume, standby: StandbyRow, now: number): Events {
  const released = events.StandbyReleased.of(volume.id, { generation: generationOf(world) });
  return hasPromotableStandby(world, volume) ? [released, recordCopy(world, volume, standby, now)] : [released];
}

/** The standby has all that was acknowledged until now. The loss that a person accepts with a released standby counts from the last such time. */
const recordCopy = (world: World, volume: Volume, { primary }: StandbyRow, now: number): DomainEvent =>
  VolumeCopied.of(volume.id, { asOf: now, bytes: usedBytesOf(world, volume) ?? 0, source: primary.incarnation });

/** A new copy replaces the standby's data. So it begins only while the primary serves, and never while the standby may be the last copy. */
function followTerms(world: World, volume: Volume, standby: StandbyRow): Events | null {
  const terms = findTerms(world, volume, standby.standby.node);
  if (terms === undefined || !isResponding(world, volume.row.node, standby.primary.incarnation)) return null;
  if (terms.standby.incarnation !== standby.standby.incarnation) return null;
  if (needsCopy(standby) || !isSameJson(terms.database, standby.database)) return beginStandby(world, volume.id, terms);
  const isSame = (["primary", "standby", "instance"] as const).every((part) => isSameJson(terms[part], standby[part]));
  return isSame ? null : [events.StandbyTermsChanged.of(volume.id, terms)];
}

function advance(world: World, volume: Volume, standby: StandbyRow, now: number): Events | null {
  const link = answerOf(standby, "primary")?.link;
  const { node, incarnation } = standby.standby;
  if (standby.state === "awaited" && link === "confirmed")
    return [events.StandbyConfirmed.of(volume.id, {}), recordCopy(world, volume, standby, now)];
  if (standby.state !== "following" || link !== "caught-up" || needsCopy(standby)) return null;
  const isPresent = isOnDuty(world, node) && isResponding(world, node, incarnation);
  return isPresent ? [events.StandbyAwaited.of(volume.id, { generation: generationOf(world) })] : null;
}

const generationOf = (world: World): number => currentGeneration(world)?.generation ?? 1;
