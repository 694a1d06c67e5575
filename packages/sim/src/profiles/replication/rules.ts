/** What must hold of DRBD volumes. The checks compare the log with the model's disks, and import none of the product's rules about copies. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { isProven } from "@aether/core/internal/fencing/fence/state";
import { holderOfThing, operations } from "@aether/core/internal/maintenance/operation/state";
import type { DrbdEvent } from "@aether/core/internal/storage/drbd/events";
import { volumes, type Volume } from "@aether/core/internal/storage/volume/state";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import type { Action } from "@aether/node/internal/agent/storage/drbd/device";
import { hold } from "../../checks/violation.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Resource } from "./drbd.ts";
import type { StorageHost } from "./host.ts";
import type { Requests } from "./operator.ts";

/** The follower needs two samples of 5 s, and each may be a poll late. */
const yieldsWithinMs = 21_000;

export class ReplicationRules {
  readonly #scene: Scene;
  readonly #hosts: readonly StorageHost[];
  readonly #requests: Requests;
  /** The newest acknowledged write of each volume, and when that was. */
  readonly #acknowledged = new Map<string, { readonly number: number; readonly at: number }>();
  /** The rows before the entry. */
  readonly #before = new Map<string, VolumeRow>();
  readonly #pressedMs = new Map<unknown, number>();

  constructor(scene: Scene, hosts: readonly StorageHost[], requests: Requests) {
    this.#scene = scene;
    this.#hosts = hosts;
    this.#requests = requests;
  }

  get volumes(): readonly Volume[] {
    return [...this.#scene.rows.all(volumes)].filter(({ row }) => row.wanted === "kept");
  }

  /** The host that has this copy, or the only one. Undefined if its node has left, or is another host now. */
  hostOf({ drbd }: VolumeRow, node: string): StorageHost | undefined {
    const agent = this.#scene.rows.get(agents, node)?.row;
    const copy = drbd?.copies.find((each) => each.node === node);
    if (agent === undefined || agent.left || agent.revoked) return undefined;
    if (copy !== undefined && copy.incarnation !== agent.incarnation) return undefined;
    return this.#hosts.find(({ machine }) => machine.simHost.key === agent.key);
  }

  write(resource: Resource): void {
    const { id } = resource;
    const number = this.#scene.count("writes");
    hold(this.#hasAll(resource), "no acknowledged write is lost", () => `${resource.host.address} lacks some of ${id}`);
    resource.append(number);
    this.#acknowledged.set(id, { number, at: this.#scene.cluster.world.now });
    this.#checkCurrent();
  }

  beforeAction(host: StorageHost, { id }: Resource, action: Action): void {
    const row = this.#scene.rows.get(volumes, id)?.row;
    this.#scene.count(`did.${action.do}`);
    if ((action.do !== "prepare" && action.do !== "delete") || row?.wanted !== "kept") return;
    const isNeeded =
      row.drbd?.copies.some(({ node, state }) => state === "current" && this.hostOf(row, node) === host) ??
      this.hostOf(row, row.node) === host;
    hold(!isNeeded, "a good copy is never touched", () => `${host.address} does ${action.do} on ${id}`);
  }

  /** `isPressed`: a first copy runs at full speed beside slow writes, and the agent is awake. */
  notePressure(link: unknown, isPressed: boolean, ms: number): void {
    const sum = isPressed ? (this.#pressedMs.get(link) ?? 0) + ms : 0;
    this.#pressedMs.set(link, sum);
    hold(sum <= yieldsWithinMs, "a first copy yields to slow writes", () => `it has run for ${sum} ms`);
  }

  committed(events: readonly DrbdEvent[]): void {
    for (const event of events) {
      const row = this.#scene.rows.get(volumes, event.id)?.row;
      if (row !== undefined) this.#checkEvent(event, this.#before.get(event.id) ?? row, row);
    }
    for (const { id, row } of this.volumes) this.#before.set(id, row);
    this.#checkCurrent();
  }

  #checkEvent(event: DrbdEvent, before: VolumeRow, row: VolumeRow): void {
    const { id } = event;
    const { rows } = this.#scene;
    const what = () => JSON.stringify(event);
    if (event.type === "DrbdCopyAdded") {
      const operation = holderOfThing(rows, `volume/${id}`) ?? "";
      hold(this.#requests.approvals.get(operation)?.size === 2, "two people approve an upgrade", what);
      hold(this.hostOf(row, row.node)?.snapshots.has(`${id}@upgrade-${operation}`) === true, "a snapshot comes first", what);
    } else if (event.type === "DrbdCopyAdopted") {
      const disk = this.hostOf(row, event.node)?.resources.get(id)?.disk;
      hold(disk?.wasVerified === true && !disk.isRotten, "a copy counts only when it is verified", what);
    } else if (event.type === "DrbdPromoted") {
      const former = this.hostOf(before, before.node);
      const isFenced = former === undefined || isProven(rows, before.node, rows.get(agents, before.node)?.row.incarnation ?? 0);
      hold(isFenced || former.resources.get(id)?.isPrimary !== true, "a promotion follows a fence or a demotion", what);
      this.#scene.count(isFenced ? "failovers" : "handovers");
    } else if (event.type === "DrbdCopyMarked") {
      const was = before.drbd?.copies.find(({ node }) => node === event.node);
      const copy = `${id} ${event.node}`;
      hold(was?.state !== "diverged" || this.#requests.discards.has(copy), "only a person ends a split brain", what);
      hold(event.state !== "diverged" || this.#requests.forced.has(id), "only a person causes a split brain", what);
      if (event.state === "diverged") this.#requests.discards.delete(copy);
      hold(
        was?.trial === undefined || !["returning", "current"].includes(event.state),
        "a copy counts only when it is verified",
        what,
      );
    }
  }

  #checkCurrent(): void {
    for (const { id, row } of this.volumes)
      for (const { node, state } of row.drbd?.copies ?? []) {
        const resource = state === "current" ? this.hostOf(row, node)?.resources.get(id) : undefined;
        hold(
          resource === undefined || this.#hasAll(resource),
          "a current copy has every acknowledged write",
          () => `${id} on ${node}`,
        );
      }
  }

  #hasAll({ id, disk }: Resource): boolean {
    const newest = this.#acknowledged.get(id)?.number;
    return newest === undefined || disk?.writes.findLast(({ number }) => number === newest) !== undefined;
  }

  /** Whether a host that lives has a current copy. Otherwise the volume waits for a person who accepts the loss. */
  canGoOn({ id, row }: Volume): boolean {
    const current = row.drbd?.copies.filter(({ state }) => state === "current") ?? [row];
    return current.some(({ node }) => {
      const host = this.hostOf(row, node);
      return host?.machine.simHost.retired === false && host.resources.get(id)?.disk?.isWhole === true;
    });
  }

  /** After the faults. */
  unsettled(): readonly string[] {
    const { rows, cluster } = this.#scene;
    return this.volumes
      .filter((volume) => this.canGoOn(volume))
      .flatMap(({ id, row }) => {
        const operation = rows.get(operations, holderOfThing(rows, `volume/${id}`) ?? "");
        return [
          ...((this.#acknowledged.get(id)?.at ?? 0) < cluster.world.now - 2_000 ? [`${id} is not written to`] : []),
          ...(operation === undefined ? [] : [`operation ${operation.id} is open`]),
          ...(row.drbd?.copies ?? []).flatMap(({ node, state }) => (state === "current" ? [] : `${id} on ${node} is ${state}`)),
        ];
      });
  }
}
