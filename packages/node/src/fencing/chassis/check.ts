/**
 * One check of a blade chassis: reads every slot, brings its VLANs to the desired state, and records what it saw afterwards. A claim is a
 * VLAN that Aether has added or was about to add; only claimed VLANs are ever removed (docs/internals/fencing.md).
 *
 * A trunk is the list of tagged VLANs that one or more ports of a server carry. The manager is the chassis's management processor.
 */
import { OrderChassisChange, RecordChassis, ReleaseChassisVlans } from "@aether/core/internal/fencing/chassis/commands";
import { slotsMax, wordsMax, type SlotSeen } from "@aether/core/internal/fencing/chassis/events";
import { range, rangesText } from "@aether/core/internal/fencing/chassis/ranges";
import {
  chassisTable,
  claimedOn,
  managedSlots,
  sorted,
  wantedIn,
  without,
  type ChassisRow,
} from "@aether/core/internal/fencing/chassis/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Gateway } from "../../cluster/gateway/gateway.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";
import { bladeIn, type Blade, type Enclosure, type OpenEnclosure, type Trunk } from "./driver.ts";

export interface CheckPorts {
  readonly gateway: Pick<Gateway, "barrier">;
  readonly openEnclosure: OpenEnclosure;
}
type Parts = CheckPorts & Pick<ControllerContext, "world" | "submit">;

interface Change {
  readonly trunk: Trunk;
  readonly add: readonly number[];
  readonly remove: readonly number[];
  readonly obstacles: readonly string[];
}

const barrierMs = 5_000;
const staleMax = 5;

/** Ends the check: an operator has changed the chassis since (its `order` is newer), or another member leads. */
class Overtaken extends Error {}

export class ChassisCheck {
  readonly #parts: Parts;
  readonly #name: string;
  readonly #order: number;
  readonly #signal: AbortSignal;

  constructor(parts: Parts, name: string, order: number, signal: AbortSignal) {
    this.#parts = parts;
    this.#name = name;
    this.#order = order;
    this.#signal = signal;
  }

  /** Whether all is as wanted. Never fails. */
  async run(): Promise<boolean> {
    try {
      const seen = { order: this.#order, ...(await this.#observe()) };
      if (!isSameJson(seen, this.#row.seen) && !(await this.#parts.submit(RecordChassis.of(this.#name, { seen }))).ok)
        return false;
      return [seen, ...seen.slots].every(({ fault }) => fault === null);
    } catch {
      return false;
    }
  }

  /** The chassis's row as it is now. Throws `Overtaken` if the check must end. */
  get #row(): ChassisRow {
    const row = this.#parts.world.get(chassisTable, this.#name)?.row;
    if (row?.order !== this.#order || this.#signal.aborted) throw new Overtaken();
    return row;
  }

  async #observe() {
    let enclosure: Enclosure | undefined;
    try {
      enclosure = await this.#parts.openEnclosure(this.#row.manager, this.#signal);
      const blades = await enclosure.blades();
      const slots = new Array<SlotSeen>();
      for (const slot of range(1, slotsMax)) {
        const isManaged = managedSlots(this.#row).includes(slot);
        if (!isManaged && !blades.some((blade) => blade.slot === slot)) continue;
        const seen = await this.#slot(blades, slot);
        // A server that is not ours need not have the declared ports.
        slots.push(isManaged ? seen : { ...seen, fault: null });
      }
      return { fault: null, slots };
    } catch (error) {
      return { fault: describeError(error), slots: [] };
    } finally {
      await enclosure?.close();
    }
  }

  async #slot(blades: readonly Blade[], slot: number): Promise<SlotSeen> {
    let power: SlotSeen["power"] = "unknown";
    try {
      const blade = bladeIn(blades, slot);
      ({ power } = await blade.read());
      if (this.#row.manager.ports.length === 0) return { slot, power, others: "", fault: "the chassis has no ports for VLANs" };
      const remaining = await this.#converge(blade);
      // The VLANs that somebody else has put on the slot's trunks.
      const others = remaining.flatMap(({ trunk }) => without(trunk.vlans, claimedOn(this.#row, slot, trunk.id)));
      const obstacles = [...new Set(remaining.flatMap((change) => change.obstacles))];
      return { slot, power, others: cut(rangesText(sorted(others))), fault: cut(obstacles.join("; ")) || null };
    } catch (error) {
      return { slot, power, others: "", fault: describeError(error) };
    }
  }

  /**
   * Writes one trunk at a time and reads again, until a reading asks for no write. Returns that reading's plans, of which only obstacles
   * remain.
   */
  async #converge(blade: Blade): Promise<readonly Change[]> {
    const { slot } = blade;
    const written = new Set<string>();
    for (let stale = 0; stale < staleMax;) {
      const trunks = await blade.trunks();
      for (const { trunk, vlans } of this.#row.claims.filter((claim) => claim.slot === slot)) {
        const there = trunks.find(({ id }) => id === trunk)?.vlans;
        // Release the claims of VLANs that are gone. A wanted one stays claimed: a task of an earlier check may still add it.
        await this.#release(slot, trunk, there === undefined ? vlans : without(vlans, [...there, ...wantedIn(this.#row, slot)]));
      }
      const changes = trunks.map((trunk) => planChange(this.#row, slot, trunk));
      const change = changes.find(({ add, remove }) => add.length + remove.length > 0);
      if (change === undefined) return changes;
      if (written.has(change.trunk.id))
        throw new Error(`the manager accepted the change of ${change.trunk.id}, and did not make it`);
      if (await this.#write(slot, change)) written.add(change.trunk.id);
      else stale++;
    }
    throw new Error(`somebody else changed the slot's VLANs during each of ${staleMax} attempts`);
  }

  /**
   * Commits the claims, confirms by a read barrier that this member still leads, and only then writes. False if somebody else has changed
   * the trunk since it was read.
   */
  async #write(slot: number, { trunk, add, remove }: Change): Promise<boolean> {
    const fresh = without(add, claimedOn(this.#row, slot, trunk.id));
    const intent = await this.#parts.submit(
      OrderChassisChange.of(this.#name, { order: this.#order, slot, trunk: trunk.id, add, remove }),
    );
    if (!intent.ok || intent.answer !== true || typeof (await this.#parts.gateway.barrier(barrierMs)) !== "number")
      throw new Overtaken();
    if ((await trunk.write(add, remove)) === "written") return true;
    // Nothing was written. The other writer may have added the same VLAN, so the new claims are released.
    await this.#release(slot, trunk.id, fresh);
    return false;
  }

  async #release(slot: number, trunk: string, vlans: readonly number[]): Promise<void> {
    if (vlans.length > 0 && !(await this.#parts.submit(ReleaseChassisVlans.of(this.#name, { slot, trunk, vlans }))).ok)
      throw new Overtaken();
  }
}

/** An obstacle to one VLAN does not hold up the others. */
function planChange(row: ChassisRow, slot: number, trunk: Trunk): Change {
  const add = without(wantedIn(row, slot), trunk.vlans);
  const remove = without(claimedOn(row, slot, trunk.id), wantedIn(row, slot));
  const isFree = (vlan: number) => trunk.obstacle(vlan) === null;
  const obstacles = [...Map.groupBy(sorted([...add, ...remove]), (vlan) => trunk.obstacle(vlan))].flatMap(([why, vlans]) =>
    why === null ? [] : `VLAN ${rangesText(vlans)}: ${why}`,
  );
  return { trunk, add: add.filter(isFree), remove: remove.filter(isFree), obstacles };
}

const cut = (text: string): string => text.slice(0, wordsMax).toWellFormed();

/** Throws `Overtaken` on, so that it is never recorded as a fault of the chassis. */
function describeError(error: unknown): string {
  if (error instanceof Overtaken) throw error;
  return cut(errorText(error));
}
