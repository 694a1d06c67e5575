/** Azure's machines, their NICs, addresses and tags: one function for each call that the provider makes. */
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { CloudFailure, failedAs } from "../contract/failure.ts";
import { ignoreBody, sparseJsonReader } from "../http/json.ts";
import type { Labels } from "../contract/provider.ts";
import { nothing, type Rest, type Pending } from "./rest.ts";
import type { CreateMachine } from "./create-body.ts";
import { NicShape, MachineShape, MachineStatusShape, PublicAddressShape, TagsShape } from "./shapes.ts";
import type { Nic, Machine } from "./shapes.ts";

/** The `api-version` of each service. They are pinned, because Azure keeps the answers of one version stable. */
export const versions = {
  compute: "2024-11-01",
  disks: "2024-03-02",
  galleries: "2024-03-03",
  skus: "2021-07-01",
  network: "2025-05-01",
  tags: "2021-04-01",
  groups: "2021-04-01",
  subscriptions: "2022-12-01",
  permissions: "2022-04-01",
  identities: "2024-11-30",
} as const;

export type PowerVerb = "start" | "powerOff" | "deallocate" | "restart";

/** A "card" is a NIC. A `Pending` is an operation that still runs at Azure, which `Rest.finish` waits for. */
export interface ComputeApi {
  /** All machines of the resource group, without their power states. */
  readonly machines: (signal: AbortSignal) => Promise<readonly Machine[]>;
  /** The power states of all machines of the subscription that we may see, without their tags. */
  readonly statuses: (signal: AbortSignal) => Promise<readonly (typeof MachineStatusShape.Type)[]>;
  /** One machine, with its power state. */
  readonly machine: (name: string, signal: AbortSignal) => Promise<Machine>;
  /** Fails as a Conflict of kind "exists" if a machine has that name. */
  readonly create: (name: string, body: CreateMachine, userData: Redacted, signal: AbortSignal) => Promise<Pending>;
  readonly delete: (name: string, isForced: boolean, signal: AbortSignal) => Promise<Pending>;
  /** It is not repeated after a lost answer. */
  readonly changeDataDisks: (op: string, name: string, body: object, signal: AbortSignal) => Promise<Pending>;
  /** `isHard` skips the shutdown of the operating system, and counts only for "powerOff". */
  readonly power: (name: string, verb: PowerVerb, isHard: boolean, signal: AbortSignal) => Promise<Pending>;
  /** Resolves to all tags after the change. Azure does the merging. "Delete" needs the tags' values as well as their keys. */
  readonly changeTags: (id: string, operation: "Merge" | "Delete", tags: Labels, signal: AbortSignal) => Promise<Labels>;
  /** One NIC, with its public addresses expanded. */
  readonly card: (id: string, signal: AbortSignal) => Promise<Nic>;
  /** All NICs of the resource group. Of their public addresses only the ids are given. */
  readonly cards: (signal: AbortSignal) => Promise<readonly Nic[]>;
  readonly publicAddresses: (signal: AbortSignal) => Promise<readonly (typeof PublicAddressShape.Type)[]>;
  /** Is there a thing of this id: a NIC, a disk, a public address? */
  readonly isThere: (id: string, signal: AbortSignal) => Promise<boolean>;
}

const readMachine = sparseJsonReader(MachineShape);
const readNic = sparseJsonReader(NicShape);
const readTags = sparseJsonReader(TagsShape);

export function makeComputeApi(rest: Rest, subscription: string, resourceGroup: string): ComputeApi {
  const group = `/subscriptions/${subscription}/resourceGroups/${encodeURIComponent(resourceGroup)}/providers`;
  const machines = `${group}/Microsoft.Compute/virtualMachines`;
  const post = async (op: string, path: string, query: readonly (readonly [string, string])[], signal: AbortSignal) => {
    // Repeating a start or a stop changes nothing, but repeating a restart restarts twice.
    const idempotent = !path.endsWith("/restart");
    const change = { op, method: "POST", path, version: versions.compute, query, idempotent, read: nothing } as const;
    return (await rest.change(change, signal)).pending;
  };
  return {
    machines: (signal) => rest.list("list virtual machines", machines, versions.compute, MachineShape, signal),
    statuses: (signal) => {
      const path = `/subscriptions/${subscription}/providers/Microsoft.Compute/virtualMachines`;
      const query = [["statusOnly", "true"]] as const;
      return rest.list("list states of virtual machines", path, versions.compute, MachineStatusShape, signal, query);
    },
    machine: (name, signal) =>
      rest.read(`read virtual machine ${name}`, `${machines}/${name}`, versions.compute, readMachine, signal, [
        ["$expand", "instanceView"],
      ]),
    create: (name, body, userData, signal) => create(rest, `${machines}/${name}`, name, body, userData, signal),
    delete: async (name, isForced, signal) => {
      const op = `delete virtual machine ${name}`;
      const query = [["forceDeletion", String(isForced)]] as const;
      const call = {
        op,
        method: "DELETE",
        path: `${machines}/${name}`,
        version: versions.compute,
        query,
        read: nothing,
      } as const;
      return (await rest.change({ ...call, idempotent: true }, signal)).pending;
    },
    changeDataDisks: async (op, name, body, signal) => {
      const call = { op, method: "POST", path: `${machines}/${name}/attachDetachDataDisks`, version: versions.compute } as const;
      return (await rest.change({ ...call, body, idempotent: false, read: nothing }, signal)).pending;
    },
    power: (name, verb, isHard, signal) => {
      const query = verb === "powerOff" ? [["skipShutdown", String(isHard)] as const] : [];
      return post(`${verb} virtual machine ${name}`, `${machines}/${name}/${verb}`, query, signal);
    },
    changeTags: async (id, operation, tags, signal) => {
      const path = `${id}/providers/Microsoft.Resources/tags/default`;
      const call = { op: `label ${id.split("/").at(-1) ?? id}`, method: "PATCH", path, version: versions.tags } as const;
      const body = { operation, properties: { tags } };
      return (await rest.change({ ...call, body, idempotent: true, read: readTags }, signal)).value.properties?.tags ?? {};
    },
    card: (id, signal) =>
      rest.read(`read network interface ${id.split("/").at(-1) ?? id}`, id, versions.network, readNic, signal, [
        ["$expand", "ipConfigurations/publicIPAddress"],
      ]),
    cards: (signal) =>
      rest.list("list network interfaces", `${group}/Microsoft.Network/networkInterfaces`, versions.network, NicShape, signal),
    publicAddresses: (signal) =>
      rest.list("list addresses", `${group}/Microsoft.Network/publicIPAddresses`, versions.network, PublicAddressShape, signal),
    isThere: async (id, signal) => {
      const version = id.toLowerCase().includes("/microsoft.compute/") ? versions.disks : versions.network;
      try {
        await rest.read(`look for ${id.split("/").slice(-2).join(" ")}`, id, version, ignoreBody, signal);
        return true;
      } catch (failure) {
        if (failedAs(failure, "NotFound")) return false;
        throw failure;
      }
    },
  };
}

/** Azure's PUT creates or updates. With `If-None-Match: *` it only creates. */
async function create(
  rest: Rest,
  path: string,
  name: string,
  body: CreateMachine,
  userData: Redacted,
  signal: AbortSignal,
): Promise<Pending> {
  const customData = Buffer.from(reveal(userData)).toString("base64");
  const { osProfile } = body.properties;
  const whole = { ...body, properties: { ...body.properties, osProfile: { ...osProfile, customData } } };
  const call = { op: `create virtual machine ${name}`, method: "PUT", path, version: versions.compute } as const;
  const headers = { "if-none-match": "*" };
  const confidential = [userData, redact(customData)];
  try {
    // Not repeated here: after a lost answer, `ensure` looks up whether the machine was made.
    const made = await rest.change({ ...call, headers, body: whole, idempotent: false, confidential, read: nothing }, signal);
    return made.pending;
  } catch (failure) {
    // A failed precondition is classified as "stale". Here it means that the name is taken.
    if (!failedAs(failure, "Conflict") || failure.error.kind !== "stale") throw failure;
    throw new CloudFailure({ ...failure.error, kind: "exists" });
  }
}
