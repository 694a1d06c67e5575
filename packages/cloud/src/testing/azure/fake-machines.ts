/** The virtual machines of the fake, and what is made and deleted with them: NICs, disks, public addresses. */
import { createHash } from "node:crypto";
import type { MachineAddresses, Machines } from "../machines.ts";
import { isSold } from "./catalog.ts";
import type { FakeAttachment } from "./fake-disks.ts";
import { orderOf, requestFault } from "./machine-request.ts";
import { byId, groupOf, isBelow, pageOf, Refused, type Call, type Reply } from "./answers.ts";

export interface MachinesOptions {
  readonly now: () => number;
  readonly bootMs: number;
  readonly powerMs: number;
  readonly deleteMs: number;
  /** How long lists do not show what was made. */
  readonly lagMs: number;
  readonly pageMax: number;
  readonly machinesMax: number;
  /** Machines that there is room for, by zone; "" is no zone. */
  readonly room: Readonly<Record<string, number>>;
  readonly machines: Machines;
}

interface Operation {
  readonly endsAt: number;
  readonly error: { readonly code: string; readonly message: string } | null;
}

export interface FakeMachine {
  readonly name: string;
  readonly id: string;
  readonly vmId: string;
  readonly createdAt: number;
  readonly zone: string;
  readonly userData: string;
  readonly request: Record<string, unknown>;
  tags: Record<string, string>;
  dataDisks: readonly FakeAttachment[];
  privateIp?: string;
  provisioning: string;
  power: string | null;
  busyUntil: number;
  next: { readonly at: number; readonly provisioning?: string; readonly power?: string }[];
}

interface Part {
  readonly id: string;
  readonly machine: FakeMachine;
  readonly json: () => object;
  goneAt: number;
}

const seconds = (ms: number): string => String(Math.max(1, Math.round(ms / 1000)));

export class FakeMachines {
  readonly machines = new Map<string, FakeMachine>();
  readonly cards = new Map<string, Part>();
  readonly disks = new Map<string, Part>();
  readonly addresses = new Map<string, Part>();
  /** Names of all that ever were. */
  readonly made: string[] = [];
  /** What the next power operation ends in. */
  failNext: { readonly code: string; readonly message: string } | null = null;
  /** Called before a machine is destroyed. */
  onDelete: (machine: FakeMachine, takesAllDisks: boolean) => void = () => undefined;
  readonly #options: MachinesOptions;
  /** By their paths. */
  readonly #operations = new Map<string, Operation>();
  #count = 0;

  constructor(options: MachinesOptions) {
    this.#options = options;
  }

  /** Calls below `…/Microsoft.Compute/virtualMachines/{name}`; `verb` is what follows. */
  handle(call: Call, name: string, verb: string): Reply {
    switch (`${call.method} ${verb}`) {
      case "GET ":
        return { status: 200, body: this.#json(this.get(name), call.query.get("$expand") === "instanceView") };
      case "PUT ":
        return this.#create(call, name);
      case "DELETE ":
        return this.#delete(call, name);
      case "PATCH tags":
        return this.#tag(call, this.get(name));
      default:
        if (call.method !== "POST") throw new Refused(405, "MethodNotAllowed", `no ${call.method} ${verb}`);
        return this.#power(call, this.get(name), verb);
    }
  }

  list(call: Call, isStatusOnly: boolean): Reply {
    const rows = byId(this.#seen([...this.machines.values()]).map((machine) => this.#json(machine, isStatusOnly)));
    const shown = isStatusOnly
      ? rows.map(({ id, name, location, type, properties }) => ({ id, name, location, type, properties }))
      : rows.filter(({ id }) => isBelow(id, call.path));
    return pageOf(call, shown, ({ id }) => id, this.#options.pageMax);
  }

  listParts(call: Call, parts: ReadonlyMap<string, Part>): Reply {
    const seen = this.#seen([...parts.values()].map((part) => ({ part, createdAt: part.machine.createdAt })));
    const rows = byId(seen.map(({ part }) => ({ ...(part.json() as { readonly id: string }) })));
    return pageOf(
      call,
      rows.filter(({ id }) => isBelow(id, call.path)),
      ({ id }) => id,
      this.#options.pageMax,
    );
  }

  part(call: Call, parts: ReadonlyMap<string, Part>, name: string): Reply {
    const part = parts.get(name.toLowerCase());
    if (part === undefined) throw new Refused(404, "ResourceNotFound", `The Resource '${name}' was not found.`);
    const isExpanded = call.query.get("$expand") === "ipConfigurations/publicIPAddress";
    return { status: 200, body: isExpanded ? this.#expanded(part) : part.json() };
  }

  operation(call: Call): Reply {
    const id = call.path.split("/").at(-1) ?? "";
    const operation = this.#operations.get(call.path);
    if (operation === undefined) throw new Refused(404, "NotFound", `no operation ${id}`);
    const { now } = this.#options;
    if (now() < operation.endsAt) {
      return { status: 200, body: { status: "InProgress" }, headers: { "retry-after": "2" } };
    }
    const body = operation.error === null ? { status: "Succeeded" } : { status: "Failed", error: operation.error };
    return { status: 200, body: { name: id, ...body } };
  }

  /** An operation of anything that is over in `ms`, as the headers that tell of it. */
  begin(call: Call, ms: number, error: Operation["error"] = null): Readonly<Record<string, string>> {
    this.#count += 1;
    const id = createHash("md5").update(`operation ${this.#count}`).digest("hex");
    // Each service tells of its own, at a place of its own.
    const [, service = ""] = /\/providers\/(Microsoft\.\w+)\//.exec(call.path) ?? [];
    const kind = call.path.includes("/disks/") ? "DiskOperations" : "operations";
    const path = `/subscriptions/${call.path.split("/")[2] ?? ""}/providers/${service}/locations/westeurope/${kind}/${id}`;
    this.#operations.set(path, { endsAt: this.#options.now() + ms, error });
    return { "azure-asyncoperation": `${call.origin}${path}?api-version=2024-11-01&s=a%2Bb`, "retry-after": seconds(ms / 2) };
  }

  crash(name: string): void {
    const machine = this.get(name);
    this.#options.machines.stop(machine.vmId, "hard");
    machine.power = "stopped";
    machine.next = [];
  }

  /** A person deletes the machine in the portal. */
  vanish(name: string): void {
    this.#dismantle(this.get(name), this.#options.now());
    this.pass();
  }

  /** Azure takes a spot machine back. Under the policy `Delete` its disks go too, as Azure's manual says without an exception. */
  evict(name: string): void {
    const machine = this.get(name);
    if ((machine.request["properties"] as { evictionPolicy?: string }).evictionPolicy === "Delete")
      return this.#dismantle(machine, this.#options.now(), true);
    this.crash(name);
    machine.power = "deallocated";
  }

  isRunning(name: string): boolean {
    this.pass();
    return this.machines.get(name.toLowerCase())?.power === "running";
  }

  /** Lets happen what is due. */
  pass(): void {
    const now = this.#options.now();
    for (const [key, machine] of this.machines) {
      for (let [next] = machine.next; next !== undefined && next.at <= now; [next] = machine.next) {
        machine.next.shift();
        machine.provisioning = next.provisioning ?? machine.provisioning;
        machine.power = next.power ?? machine.power;
        if (machine.provisioning === "gone") this.machines.delete(key);
      }
    }
    for (const parts of [this.cards, this.disks, this.addresses]) {
      for (const [key, part] of parts) if (part.goneAt <= now) parts.delete(key);
    }
  }

  #seen<A extends { readonly createdAt: number }>(items: readonly A[]): readonly A[] {
    return items.filter(({ createdAt }) => this.#options.now() - createdAt >= this.#options.lagMs);
  }

  get(name: string): FakeMachine {
    const machine = this.machines.get(name.toLowerCase());
    if (machine === undefined)
      throw new Refused(404, "ResourceNotFound", `The Resource 'Microsoft.Compute/virtualMachines/${name}' was not found.`);
    return machine;
  }

  #create(call: Call, name: string): Reply {
    const { now, bootMs, machines, room, machinesMax } = this.#options;
    const properties = call.body["properties"] as Record<string, Record<string, unknown>>;
    const size = String(properties["hardwareProfile"]?.["vmSize"]);
    if (this.machines.has(name.toLowerCase())) {
      if (call.headers["if-none-match"] === "*") throw new Refused(412, "PreconditionFailed", `The resource ${name} exists.`);
      throw new Refused(409, "PropertyChangeNotAllowed", "this would change somebody's machine");
    }
    const invalid = requestFault(name, properties);
    if (invalid !== null) throw new Refused(400, "InvalidParameter", `${invalid}: ${JSON.stringify(call.body)}`);
    const { diskGiB, network } = orderOf(call.body);
    const living = [...this.machines.values()].filter(({ provisioning }) => provisioning !== "Failed");
    if (living.length >= machinesMax) {
      const message = "Operation could not be completed as it results in exceeding approved standardBsv2Family Cores quota.";
      throw new Refused(409, "OperationNotAllowed", message);
    }
    const zone = (call.body["zones"] as readonly string[] | undefined)?.[0] ?? "";
    this.#count += 1;
    const digest = createHash("md5").update(`${name} ${this.#count}`).digest("hex");
    const vmId = digest.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");
    const hasRoom = living.filter((machine) => machine.zone === zone).length < (room[zone] ?? 0);
    const userData = Buffer.from((properties["osProfile"]?.["customData"] ?? "") as string, "base64").toString();
    const machine: FakeMachine = {
      name,
      id: call.path,
      vmId,
      createdAt: now(),
      zone,
      userData,
      request: call.body,
      tags: { ...(call.body["tags"] as Record<string, string>) },
      dataDisks: [],
      provisioning: "Creating",
      power: null,
      busyUntil: now() + bootMs,
      next: hasRoom
        ? [
            { at: now() + bootMs / 2, power: "starting" },
            { at: now() + bootMs, power: "running", provisioning: "Succeeded" },
          ]
        : [{ at: now() + bootMs / 2, provisioning: "Failed" }],
    };
    this.machines.set(name.toLowerCase(), machine);
    this.made.push(name);
    if (!isSold(size, zone)) {
      // Refused, and something of it stands there all the same.
      machine.provisioning = "Failed";
      machine.next = [];
      this.#addParts(machine, null);
      throw new Refused(409, "SkuNotAvailable", `The requested size ${size} is not available in westeurope.`);
    }
    const listensAt = hasRoom ? machines.boot({ id: vmId, name, userData, diskGiB, network }) : null;
    this.#addParts(machine, listensAt, hasRoom ? machines.addressesOf?.(vmId) : undefined);
    const code = zone === "" ? "AllocationFailed" : "ZonalAllocationFailed";
    const error = hasRoom ? null : { code, message: `Allocation failed. There is no capacity for ${size} in this zone.` };
    return { status: 201, body: this.#json(machine, false), headers: this.begin(call, hasRoom ? bootMs : bootMs / 2, error) };
  }

  #addParts(machine: FakeMachine, listensAt: string | null, addresses?: MachineAddresses): void {
    const number = this.#count;
    const { nic, ip } = orderOf(machine.request);
    const at = `${groupOf(machine.id)}/providers`;
    const cardId = `${at}/Microsoft.Network/networkInterfaces/${nic.name}`;
    const diskId = `${at}/Microsoft.Compute/disks/${machine.name}_OsDisk_1`;
    const address = ip.properties.publicIPAddressConfiguration;
    const addressId = `${at}/Microsoft.Network/publicIPAddresses/${address?.name ?? ""}`;
    const part = (id: string, json: () => object): Part => ({ id, machine, json, goneAt: Infinity });
    const privateIPAddress = addresses?.privateIp ?? listensAt ?? `10.1.${Math.floor(number / 250) % 250}.${number % 250}`;
    machine.privateIp = privateIPAddress;
    const ipConfiguration = {
      id: `${cardId}/ipConfigurations/${ip.name}`,
      name: ip.name,
      properties: {
        primary: true,
        privateIPAddress,
        subnet: ip.properties.subnet,
        ...(address === undefined ? {} : { publicIPAddress: { id: addressId } }),
      },
    };
    const cardJson = () => ({
      id: cardId,
      name: nic.name,
      location: "westeurope",
      properties: { provisioningState: "Succeeded", virtualMachine: { id: machine.id }, ipConfigurations: [ipConfiguration] },
    });
    this.cards.set(nic.name.toLowerCase(), part(cardId, cardJson));
    const diskName = `${machine.name}_OsDisk_1`;
    this.disks.set(
      diskName.toLowerCase(),
      part(diskId, () => ({
        id: diskId,
        name: diskName,
        location: "westeurope",
        tags: machine.tags,
        properties: { osType: "Linux", creationData: { createOption: "FromImage" } },
      })),
    );
    if (address === undefined) return;
    const ipAddress = addresses?.publicIp ?? listensAt ?? `203.0.113.${number % 250}`;
    const addressJson = () => ({
      id: addressId,
      name: address.name,
      location: "westeurope",
      tags: machine.tags,
      properties: { ipAddress },
    });
    this.addresses.set(address.name.toLowerCase(), part(addressId, addressJson));
  }

  #expanded(part: Part): object {
    const nic = part.json() as {
      readonly properties: { readonly ipConfigurations: readonly { readonly properties: ShownConfiguration }[] };
    };
    const ipConfigurations = nic.properties.ipConfigurations.map((configuration) => {
      const { publicIPAddress } = configuration.properties;
      const name = publicIPAddress?.id.split("/").at(-1)?.toLowerCase() ?? "";
      const whole = this.addresses.get(name)?.json();
      return whole === undefined
        ? configuration
        : { ...configuration, properties: { ...configuration.properties, publicIPAddress: whole } };
    });
    return { ...nic, properties: { ...nic.properties, ipConfigurations } };
  }

  #delete(call: Call, name: string): Reply {
    const machine = this.machines.get(name.toLowerCase());
    if (machine === undefined) return { status: 204 };
    const { now, deleteMs } = this.#options;
    if (machine.provisioning !== "Deleting") this.#dismantle(machine, now() + deleteMs);
    const { "azure-asyncoperation": location = "", ...headers } = this.begin(call, deleteMs);
    return { status: 202, headers: { ...headers, "azure-asyncoperation": location, location: `${location}&monitor=true` } };
  }

  #dismantle(machine: FakeMachine, goneAt: number, takesAllDisks = false): void {
    this.onDelete(machine, takesAllDisks);
    this.#options.machines.destroy(machine.vmId);
    machine.provisioning = "Deleting";
    machine.next = [{ at: goneAt, provisioning: "gone" }];
    for (const parts of [this.cards, this.addresses, this.disks]) {
      for (const part of parts.values()) if (part.machine === machine) part.goneAt = goneAt;
    }
  }

  #tag({ body }: Call, machine: FakeMachine): Reply {
    const { tags } = body["properties"] as { readonly tags: Record<string, string> };
    if (body["operation"] === "Merge") machine.tags = { ...machine.tags, ...tags };
    else if (body["operation"] === "Delete") {
      machine.tags = Object.fromEntries(Object.entries(machine.tags).filter(([key, value]) => tags[key] !== value));
    } else throw new Refused(400, "InvalidRequestContent", `no operation ${String(body["operation"])}`);
    const id = `${machine.id}/providers/Microsoft.Resources/tags/default`;
    return { status: 200, body: { id, name: "default", type: "Microsoft.Resources/tags", properties: { tags: machine.tags } } };
  }

  #power(call: Call, machine: FakeMachine, verb: string): Reply {
    const { now, powerMs, machines } = this.#options;
    if (machine.provisioning === "Deleting" || now() < machine.busyUntil) {
      throw new Refused(409, "AnotherOperationInProgress", "Another operation on this machine is in progress.");
    }
    const error = this.failNext;
    this.failNext = null;
    const at = now() + powerMs;
    machine.busyUntil = at;
    const to = { start: "running", restart: "running", powerOff: "stopped", deallocate: "deallocated" }[verb];
    if (to === undefined) throw new Refused(404, "NotFound", `no verb ${verb}`);
    if (error !== null) return { status: 202, headers: this.begin(call, powerMs, error) };
    if (verb === "powerOff" || verb === "deallocate" || verb === "restart") {
      machines.stop(machine.vmId, call.query.get("skipShutdown") === "true" ? "hard" : "graceful");
    }
    if (verb === "start" || verb === "restart") machines.start(machine.vmId);
    machine.power = { start: "starting", restart: "running", powerOff: "stopping", deallocate: "deallocating" }[verb] ?? null;
    // Of a guest that is off already there is nothing to end.
    machine.next = [{ at, power: verb === "powerOff" && machine.power === "deallocated" ? "deallocated" : to }];
    return { status: 202, headers: this.begin(call, powerMs) };
  }

  #json(machine: FakeMachine, isExpanded: boolean) {
    const { name, id, vmId, createdAt, zone, tags, provisioning, power, request } = machine;
    const properties = request["properties"] as Record<string, object>;
    const { networkInterfaceConfigurations: _, ...network } = properties["networkProfile"] as Record<string, unknown>;
    const { customData: _secret, ...osProfile } = properties["osProfile"] as Record<string, unknown>;
    const nic = [...this.cards.values()].find((part) => part.machine === machine);
    const disk = [...this.disks.values()].find((part) => part.machine === machine);
    const failed = provisioning === "Failed" ? "/AllocationFailed" : "";
    const statuses = [
      { code: `ProvisioningState/${provisioning.toLowerCase()}${failed}`, level: "Info", displayStatus: provisioning },
      ...(power === null ? [] : [{ code: `PowerState/${power}`, level: "Info", displayStatus: `VM ${power}` }]),
    ];
    const storage = properties["storageProfile"] as { readonly osDisk: object };
    return {
      id,
      name,
      type: "Microsoft.Compute/virtualMachines",
      location: "westeurope",
      ...(zone === "" ? {} : { zones: [zone] }),
      tags: { ...tags },
      properties: {
        ...properties,
        osProfile,
        vmId,
        provisioningState: provisioning,
        timeCreated: new Date(createdAt).toISOString(),
        storageProfile: {
          ...storage,
          dataDisks: machine.dataDisks.map(dataDiskJson),
          osDisk: {
            ...storage.osDisk,
            ...(disk === undefined ? {} : { managedDisk: { id: disk.id, storageAccountType: "StandardSSD_LRS" } }),
          },
        },
        networkProfile: {
          ...network,
          ...(nic === undefined ? {} : { networkInterfaces: [{ id: nic.id, properties: { primary: true } }] }),
        },
        ...(isExpanded ? { instanceView: { statuses, disks: machine.dataDisks.map(diskViewJson) } } : {}),
      },
    };
  }
}

const dataDiskJson = ({ disk, lun, caching, deleteOption }: FakeAttachment) => ({
  name: disk.name,
  lun,
  caching,
  deleteOption,
  createOption: "Attach",
  managedDisk: { id: disk.id.toLowerCase() },
});

const diskViewJson = ({ disk, state }: FakeAttachment) => ({
  name: disk.name,
  statuses: [{ code: `ProvisioningState/${state}` }],
});

interface ShownConfiguration {
  readonly publicIPAddress?: { readonly id: string };
}
