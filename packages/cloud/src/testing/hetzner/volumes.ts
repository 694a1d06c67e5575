/** The volumes of the fake Hetzner. A change shows in the volume, and reaches the guest, when its action ends. */
import type { DiskFailure } from "../disk-conformance.ts";
import { locationJson } from "./catalogue.ts";
import type { FakeHetznerOptions } from "./options.ts";
import { Refused } from "./orders.ts";
import type { FakeServer } from "./rows.ts";

export interface FakeVolume {
  readonly id: number;
  readonly name: string;
  readonly location: string;
  /** Lists show it from then on. */
  readonly listedAt: number;
  size: number;
  labels: Record<string, string>;
  status: "creating" | "available";
  server: number | null;
  /** The running action's end, and its effect. An attachment that sticks has none, and does not lock the volume. */
  pending: { readonly at: number; readonly server: number | null; readonly finish: () => void } | null;
}

interface Account {
  readonly options: FakeHetznerOptions;
  readonly server: (id: number) => FakeServer;
  readonly isLocked: (server: FakeServer) => boolean;
  readonly newId: () => number;
  /** Starts an action on a volume. It tells whether the action will succeed. */
  readonly start: (command: string, id: number, ms: number) => { readonly action: object; readonly succeeds: boolean };
}
type Body = Readonly<Record<string, unknown>>;

const attachmentsMax = 16;
/** Longer than the provider waits for an action. */
const stuckMs = 200_000;
const devicePath = (id: number): string => `/dev/disk/by-id/scsi-0HC_Volume_${id}`;

export class FakeVolumes {
  readonly all = new Map<number, FakeVolume>();
  readonly #account: Account;
  /** How often each failure is still to happen. */
  readonly #failures = new Map<DiskFailure, number>();

  constructor(account: Account) {
    this.#account = account;
  }

  cause(failure: DiskFailure): void {
    this.#failures.set(failure, failure === "locked-machine" || failure === "throttling" ? 2 : 1);
  }

  listed() {
    return [...this.all.values()].filter(({ listedAt }) => listedAt <= this.#account.options.now()).map(volumeJson);
  }

  /** The answer to a call on one volume, or to a create. Null for another route. */
  answer(route: string, id: number, body: Body): readonly [number, unknown?] | null {
    if (!/^\w+ \/volumes\b/.test(route)) return null;
    if (!route.startsWith("GET") && this.#happens("throttling"))
      throw new Refused(429, "rate_limit_exceeded", "too many requests");
    if (route === "POST /volumes") return [201, this.#create(body)];
    const volume = this.all.get(id);
    if (volume === undefined) throw new Refused(404, "not_found", `volume with ID '${id}' not found`);
    if (route === "PUT /volumes/{id}") volume.labels = body["labels"] as Record<string, string>;
    if (route === "GET /volumes/{id}" || route === "PUT /volumes/{id}") return [200, { volume: volumeJson(volume) }];
    if (volume.pending !== null) throw new Refused(423, "locked", "an action is running on this volume");
    switch (route) {
      case "POST /volumes/{id}/actions/attach":
        return [201, { action: this.#attach(volume, body) }];
      case "POST /volumes/{id}/actions/detach":
        return [201, { action: this.#detach(volume) }];
      case "POST /volumes/{id}/actions/resize":
        return [201, { action: this.#resize(volume, Number(body["size"])) }];
      case "DELETE /volumes/{id}":
        if (volume.server !== null) throw new Refused(422, "service_error", "volume must be detached first");
        this.vanish(id);
        return [204];
      default:
        return null;
    }
  }

  /** Somebody deletes it in the vendor's console. */
  vanish(id: number): void {
    const volume = this.all.get(id);
    if (volume !== undefined) this.#release(volume);
    this.all.delete(id);
    this.#account.options.machines.devices?.destroy(String(id));
  }

  /** A deleted server's volumes are detached and kept. */
  releaseAllOf(server: number): void {
    for (const volume of this.all.values()) {
      if (volume.pending?.server === server) volume.pending = null;
      if (volume.server === server) this.#release(volume);
    }
  }

  /** Lets happen what is due. */
  pass(): void {
    for (const volume of this.all.values()) {
      const { pending } = volume;
      if (pending === null || pending.at > this.#account.options.now()) continue;
      volume.pending = null;
      pending.finish();
    }
  }

  #create(body: Body): object {
    const { options, newId } = this.#account;
    const name = String(body["name"]);
    const size = Number(body["size"]);
    const location = String(body["location"]);
    refuseSize(size, 10);
    if (!(location in options.room)) throw new Refused(422, "invalid_input", "invalid input in field 'location'");
    if ([...this.all.values()].some((other) => other.name === name))
      throw new Refused(409, "uniqueness_error", "name is already used");
    const volume: FakeVolume = {
      id: newId(),
      name,
      location,
      size,
      listedAt: options.now() + (this.#happens("lagging-read") ? 2_900 : 0),
      labels: (body["labels"] ?? {}) as Record<string, string>,
      status: "creating",
      server: null,
      pending: null,
    };
    this.all.set(volume.id, volume);
    options.machines.devices?.setSize(String(volume.id), size);
    const action = this.#run(volume, "create_volume", null, () => void (volume.status = "available"));
    return { volume: volumeJson(volume), action, next_actions: [] };
  }

  #attach(volume: FakeVolume, body: Body): object {
    const server = this.#account.server(Number(body["server"]));
    if (volume.server !== null) throw new Refused(422, "volume_already_attached", "volume is already attached to a server");
    if (volume.location !== server.location)
      throw new Refused(422, "invalid_input", "server and volume are in different locations");
    this.#refuseIfLocked(server);
    if ([...this.all.values()].filter((other) => other.server === server.id).length >= attachmentsMax)
      throw new Refused(403, "limit_exceeded_error", "the server has reached its limit of volumes");
    if (this.#happens("stuck-attachment")) {
      volume.server = server.id;
      return this.#account.start("attach_volume", volume.id, stuckMs).action;
    }
    const afterMs = this.#happens("late-device") ? 5_000 : 0;
    return this.#run(volume, "attach_volume", server.id, () => {
      volume.server = server.id;
      this.#account.options.machines.devices?.plug(String(volume.id), String(server.id), devicePath(volume.id), afterMs);
    });
  }

  /** It takes the volume from whichever server has it. */
  #detach(volume: FakeVolume): object {
    if (volume.server !== null) this.#refuseIfLocked(this.#account.server(volume.server));
    return this.#run(volume, "detach_volume", volume.server, () => this.#release(volume));
  }

  #resize(volume: FakeVolume, size: number): object {
    refuseSize(size, volume.size + 1);
    return this.#run(volume, "resize_volume", null, () => {
      volume.size = size;
      this.#account.options.machines.devices?.setSize(String(volume.id), size);
    });
  }

  #run(volume: FakeVolume, command: string, server: number | null, finish: () => void): object {
    const { now, actionMs } = this.#account.options;
    const { action, succeeds } = this.#account.start(command, volume.id, actionMs);
    volume.pending = { at: now() + actionMs, server, finish: succeeds ? finish : () => undefined };
    return action;
  }

  #release(volume: FakeVolume): void {
    if (volume.server !== null) this.#account.options.machines.devices?.unplug(String(volume.id));
    volume.server = null;
  }

  #refuseIfLocked(server: FakeServer): void {
    const isChanging = [...this.all.values()].some(({ pending }) => pending?.server === server.id);
    if (this.#happens("locked-machine") || isChanging || this.#account.isLocked(server))
      throw new Refused(423, "locked", "cannot perform operation because server is locked");
  }

  #happens(failure: DiskFailure): boolean {
    const left = this.#failures.get(failure) ?? 0;
    this.#failures.set(failure, Math.max(0, left - 1));
    return left > 0;
  }
}

function refuseSize(size: number, least: number): void {
  if (!(size >= least && size <= 10_240)) throw new Refused(422, "invalid_input", "invalid input in field 'size'");
}

const volumeJson = ({ id, name, location, size, labels, status, server }: FakeVolume) => ({
  id,
  name,
  labels,
  created: "1970-01-01T00:00:00.000Z",
  status,
  server,
  size,
  location: locationJson(location),
  linux_device: devicePath(id),
  format: null,
  protection: { delete: false },
});
