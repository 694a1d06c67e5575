/** The part of a volume's row that lists its DRBD copies. A volume with one copy has none. */
import { isInherited } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { VolumeRow, DrbdCopy, DrbdSet } from "../volume/row.ts";
import type { DrbdEvent } from "./events.ts";
import type { CopyState, DrbdReport } from "./order.ts";

export const copyOn = ({ drbd }: VolumeRow, node: string): DrbdCopy | undefined =>
  drbd?.copies.find((copy) => copy.node === node);

/** The copies besides the primary's, without those that are being deleted. */
export const peersOf = ({ drbd, node }: VolumeRow): readonly DrbdCopy[] =>
  drbd?.copies.filter((copy) => copy.node !== node && copy.state !== "leaving") ?? [];

/** How many synchronous copies it has, whatever their state. One that an upgrade has not adopted does not count. */
export const copiesOf = (row: VolumeRow): number => 1 + peersOf(row).filter(({ trial }) => trial === undefined).length;

/** Whether it may be promoted. A recovery may have lost the entry that outdated it, so a mark from before does not count. */
export const isCurrent = (world: World, copy: DrbdCopy | undefined): boolean =>
  copy?.state === "current" && !isInherited(world, copy.since);

/** Whether only this node's copy has every acknowledged write. */
export const isLastCurrent = ({ drbd }: VolumeRow, node: string): boolean =>
  drbd?.copies.every((copy) => (copy.state === "current") === (copy.node === node)) === true;

/** The node's answer to the volume's present order. */
export function reportOf(world: World, row: VolumeRow, node: string): DrbdReport | undefined {
  const { stamp, state } = copyOn(row, node)?.report ?? {};
  return state?.index === row.index && stamp?.epoch.generation === (currentGeneration(world)?.generation ?? 1)
    ? state
    : undefined;
}

/** The primary's word on its connection to the node. */
export const linkTo = (world: World, row: VolumeRow, node: string) =>
  reportOf(world, row, row.node)?.links.find((link) => link.node === node);

/** Whether only a person can make the copy current again. */
export const needsResync = (world: World, row: VolumeRow, { node, state }: DrbdCopy): boolean =>
  state === "diverged" || linkTo(world, row, node)?.state === "differs";

/** Why the volume has less redundancy than it is meant to have, as a clause, or null. */
export function whyDegraded(world: World, { row }: { readonly row: VolumeRow }): string | null {
  if (row.wanted !== "kept") return null;
  for (const copy of row.drbd?.copies ?? []) {
    if (copy.state === "leaving" || copy.trial !== undefined || isCurrent(world, copy)) continue;
    if (copy.state === "diverged") return `its copy on ${copy.node} has diverged (split brain)`;
    const differs = linkTo(world, row, copy.node)?.state === "differs";
    return `its copy on ${copy.node} ${differs ? "has blocks that differ" : "is behind"}`;
  }
  return null;
}

/** Each event but a report changes the order, and so voids all reports. The index of an order to delete stays, since that answers it. */
export function evolveDrbd(row: VolumeRow, event: DrbdEvent, { index, at }: EventContext): VolumeRow {
  if (event.type === "DrbdConfigured") {
    const { incarnation, address, port, limits } = event;
    const slot = row.drbdSlot ?? 0;
    const own = { node: row.node, incarnation, address, slot, state: "current", since: index, report: null } as const;
    return {
      ...withoutSlot(row),
      index,
      drbd: { port, type: null, copies: [own], limits, handover: null, secondPrimary: null, isForced: false },
    };
  }
  const { drbd, ...rest } = withLostCopies(row, event);
  if (event.type === "DrbdCopyRemoved" && copyOn(row, event.node) === undefined) return { ...rest, ...(drbd && { drbd }) };
  if (drbd === undefined) throw new Error(`${event.type} of volume ${event.id}, which has one copy`);
  const next = evolveSet(drbd, event, row.node, index);
  const changed = next.copies.length > 1 ? { ...rest, drbd: next } : withOneCopy({ ...rest, drbd: next });
  if (event.type === "DrbdCopyReported" || row.wanted === "deleted") return changed;
  if (event.type !== "DrbdPromoted") return { ...changed, index };
  const promoted = { epoch: { generation: event.generation, index }, from: row.node, at, lossMs: event.isForced ? null : 0 };
  return { ...changed, index, node: event.node, promoted };
}

/** Only the primary's copy stays. */
export function withOneCopy(row: VolumeRow): VolumeRow {
  const { drbd: _drbd, ...rest } = row;
  const drbdSlot = copyOn(row, row.node)?.slot ?? 0;
  return drbdSlot === 0 ? rest : { ...rest, drbdSlot };
}

export const withoutSlot = ({ drbdSlot: _drbdSlot, ...row }: VolumeRow): VolumeRow => row;

function withLostCopies({ lostCopies: before = [], ...row }: VolumeRow, event: DrbdEvent): VolumeRow {
  let lostCopies = event.type === "DrbdCopyAdopted" ? before.slice(1) : before;
  if (event.type === "DrbdCopyRemoved" && event.isLost === true) lostCopies = [...before, event.node];
  else if (event.type === "DrbdCopyRemoved" && copyOn(row, event.node) === undefined)
    lostCopies = before.filter((node) => node !== event.node);
  return { ...row, ...(lostCopies.length > 0 && { lostCopies }) };
}

function evolveSet(set: DrbdSet, event: Exclude<DrbdEvent, { type: "DrbdConfigured" }>, primary: string, index: number): DrbdSet {
  const change = (node: string, to: (copy: DrbdCopy) => DrbdCopy): DrbdSet => ({
    ...set,
    copies: set.copies.map((copy) => (copy.node === node ? to(copy) : copy)),
  });
  switch (event.type) {
    case "DrbdCopyAdded": {
      const { node, incarnation, address, slot, limits } = event;
      const copy = { node, incarnation, address, slot, state: "preparing", since: index, trial: index, report: null } as const;
      return { ...set, limits, copies: [...set.copies, copy] };
    }
    case "DrbdCopyMarked":
      return change(event.node, (copy) => ({ ...copy, state: event.state, since: index }));
    case "DrbdCopyReaddressed":
      return change(event.node, (copy) => ({ ...copy, address: event.address }));
    case "DrbdCopyReported": {
      const { node, stamp, state } = event;
      const told = node === primary && { type: set.type ?? state.type, isForced: set.isForced && !state.isPrimary };
      return { ...change(node, (copy) => ({ ...copy, report: { stamp, state } })), ...told };
    }
    case "DrbdVerificationOrdered":
      return change(event.node, (copy) => ({ ...copy, verification: index }));
    case "DrbdCopyAdopted":
      return change(event.node, adopted);
    case "DrbdCopyRemoved":
      return { ...set, copies: set.copies.filter(({ node }) => node !== event.node) };
    case "DrbdHandoverOrdered":
      return { ...set, handover: { to: event.to, isChosen: event.isChosen } };
    case "DrbdHandoverAbandoned":
      return { ...set, handover: null };
    case "DrbdPromoted":
      return event.isForced
        ? { ...withOnly(set, event.node, "diverged", index), isForced: true }
        : { ...set, handover: null, secondPrimary: null, isForced: false };
    case "DrbdSecondPrimaryChanged":
      return { ...set, secondPrimary: event.node };
    default:
      throw foreignEvent("volume", event);
  }
}

const adopted = ({ trial: _trial, verification: _verification, ...copy }: DrbdCopy): DrbdCopy => copy;

/** The node's copy is the only current one. The others that have data get the state `others`. */
export function withOnly(set: DrbdSet, node: string, others: CopyState, since: number): DrbdSet {
  const marked = (copy: DrbdCopy): DrbdCopy => {
    if (copy.node === node) return { ...adopted(copy), state: "current", since };
    return copy.state === "leaving" || copy.trial !== undefined ? copy : { ...copy, state: others, since };
  };
  return { ...set, copies: set.copies.map(marked), handover: null, secondPrimary: null, isForced: false };
}
