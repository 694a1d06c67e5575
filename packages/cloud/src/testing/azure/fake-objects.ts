/** What is made through the fake's API beside machines: resource groups, networks, security groups, addresses, balancers, identities, roles. */
import { createHash } from "node:crypto";
import type { Machines } from "../machines.ts";
import { groupOf, isBelow, Refused, type Call, type Reply } from "./answers.ts";
import type { FakeDisks } from "./fake-disks.ts";
import { defaultSecurityRules, type FakeRule } from "./fake-group.ts";
import type { FakeMachines } from "./fake-machines.ts";
import type { FakePool, FakePools } from "./fake-pools.ts";

export interface FakeObject {
  readonly id: string;
  /** "virtualNetworks". */
  readonly type: string;
  readonly name: string;
  readonly etag: string;
  readonly readyAt: number;
  tags: Readonly<Record<string, string>>;
  readonly properties: Readonly<Record<string, unknown>>;
}

interface Parts {
  readonly now: () => number;
  readonly powerMs: number;
  readonly lagMs: number;
  readonly machines: Machines;
  readonly compute: FakeMachines;
  readonly disks: FakeDisks;
  readonly pools: FakePools;
}

/** The types that are kept here, each with the code that refuses the deletion of an object in use. */
const inUseCodes: Readonly<Record<string, string | null>> = {
  resourcegroups: null,
  virtualNetworks: "InUseSubnetCannotBeDeleted",
  networkSecurityGroups: "InUseNetworkSecurityGroupCannotBeDeleted",
  publicIPAddresses: "PublicIPAddressCannotBeDeleted",
  loadBalancers: null,
  userAssignedIdentities: null,
  roleDefinitions: "RoleDefinitionHasAssignments",
  roleAssignments: null,
};
const identityOperator = "f1a07417-d97a-45cb-824c-7a7467783830";
const isGrant = (type: string): boolean => type.startsWith("role");

export class FakeObjects {
  /** By their ids in lower case. */
  readonly all = new Map<string, FakeObject>();
  readonly #parts: Parts;
  /** The list of a group's contents shows them for a while longer. */
  readonly #deleted: { readonly object: FakeObject; readonly listedUntil: number }[] = [];
  #writes = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get(id: string): FakeObject | undefined {
    return this.all.get(id.toLowerCase());
  }

  ofType(wanted: string): readonly FakeObject[] {
    return [...this.all.values()].filter(({ type }) => type === wanted);
  }

  /** The items that a list at this path has from here. */
  list(path: string): readonly object[] {
    return [...this.all.values()].filter(({ id, name }) => id === `${path}/${name}`).map((object) => this.#json(object));
  }

  /** Null for a call that is about something else. */
  reply(call: Call): Reply | null {
    const [type = "", name = ""] = call.path.split("/").slice(-2);
    if (call.path === `${groupOf(call.path)}/resources`) return this.#contents(groupOf(call.path));
    if (!(type in inUseCodes)) return null;
    const object = this.get(call.path);
    if (call.method === "PUT") return this.#put(call, type, name);
    if (call.method === "DELETE") return object === undefined ? { status: 204 } : this.#delete(call, object);
    return object === undefined ? null : { status: 200, body: this.#json(object) };
  }

  /** The actions that the principal's roles allow on the object with this id, or for null anywhere. */
  actionsOf(principalId: string, id: string | null): readonly string[] {
    return this.ofType("roleAssignments").flatMap(({ id: assignment, properties }) => {
      const [scope = ""] = assignment.split("/providers/Microsoft.Authorization/");
      const isInScope = id === null || isBelow(id, scope);
      return properties["principalId"] === principalId && isInScope ? (this.#roleActions(properties) ?? []) : [];
    });
  }

  /** Null for a role that does not exist, or is too new to be known everywhere. */
  #roleActions(assignment: FakeObject["properties"]): readonly string[] | null {
    const guid = String(assignment["roleDefinitionId"]).split("/").at(-1);
    if (guid === identityOperator) return ["Microsoft.ManagedIdentity/userAssignedIdentities/assign/action"];
    const role = this.ofType("roleDefinitions").find(({ name, readyAt }) => name === guid && readyAt <= this.#parts.now());
    if (role === undefined) return null;
    return (role.properties["permissions"] as readonly { readonly actions: readonly string[] }[]).flatMap(
      ({ actions }) => actions,
    );
  }

  #contents(group: string): Reply {
    const lagging = this.#deleted.filter(({ listedUntil }) => listedUntil > this.#parts.now()).map(({ object }) => object);
    const objects = [...this.all.values(), ...lagging].filter(({ type }) => type !== "resourcegroups" && !isGrant(type));
    const { compute, disks } = this.#parts;
    const contents = [...objects, ...compute.machines.values(), ...disks.all.values()].filter(({ id }) => isBelow(id, group));
    return { status: 200, body: { value: contents.map(({ id, name, tags }) => ({ id, name, tags })) } };
  }

  #put(call: Call, type: string, name: string): Reply {
    const { now, powerMs, compute } = this.#parts;
    const before = this.get(call.path);
    const etag = call.headers["if-match"];
    if (etag !== undefined && etag !== before?.etag) throw new Refused(412, "PreconditionFailed", "The object has changed.");
    if (name.length > 64) throw new Refused(400, "InvalidResourceName", `${name} is too long.`);
    if (type === "roleAssignments" && before !== undefined) throw new Refused(409, "RoleAssignmentExists", "It exists already.");
    this.#writes += 1;
    const given = (call.body["properties"] ?? {}) as FakeObject["properties"];
    const object: FakeObject = {
      id: call.path,
      type,
      name,
      etag: `W/"${this.#writes}"`,
      readyAt: type === "roleDefinitions" && before !== undefined ? before.readyAt : now() + powerMs,
      tags: (call.body["tags"] ?? {}) as FakeObject["tags"],
      properties: { ...given, ...this.#provision(call.path, given, before) },
    };
    this.all.set(call.path.toLowerCase(), object);
    const headers = call.path.includes("/Microsoft.Network/") ? compute.begin(call, powerMs) : {};
    return { status: 201, body: this.#json(object), headers };
  }

  /** Refuses what Azure refuses, and returns the properties that Azure adds. */
  #provision(id: string, given: FakeObject["properties"], before: FakeObject | undefined): object {
    const [type = "", name = ""] = id.split("/").slice(-2);
    switch (type) {
      case "virtualNetworks":
        return {
          subnets: (given["subnets"] as { name: string }[]).map((subnet) => ({ ...subnet, id: `${id}/subnets/${subnet.name}` })),
        };
      case "networkSecurityGroups": {
        const priorities = (given["securityRules"] as readonly FakeRule[]).map(({ properties }) => properties.priority);
        if (new Set(priorities).size < priorities.length)
          throw new Refused(400, "SecurityRuleConflict", "Rules share a priority.");
        if (priorities.length > 1_000) throw new Refused(400, "SecurityRuleCountLimitReached", "Too many rules.");
        return { defaultSecurityRules };
      }
      case "publicIPAddresses":
        return before?.properties ?? { ipAddress: this.#parts.machines.reserveAddress?.() ?? `192.0.2.${this.#writes % 250}` };
      case "userAssignedIdentities":
        return before?.properties ?? { principalId: createHash("md5").update(`${id} ${this.#writes}`).digest("hex") };
      case "roleAssignments":
        if (this.#roleActions(given) === null) throw new Refused(400, "RoleDefinitionDoesNotExist", "The role does not exist.");
        return {};
      case "loadBalancers":
        if ((given["loadBalancingRules"] as readonly object[]).length > 300)
          throw new Refused(400, "RuleCountLimitReached", "Too many rules.");
        this.frontendAddress(given);
        this.#parts.pools.balancers.delete(name);
        for (const pool of given["backendAddressPools"] as readonly WrittenPool[])
          this.#parts.pools.add(name, pool.name, pool.properties.loadBalancerBackendAddresses);
        return {};
      default:
        return {};
    }
  }

  frontendAddress(balancer: FakeObject["properties"]): string {
    const [frontend] = balancer["frontendIPConfigurations"] as { properties: { publicIPAddress: { id: string } } }[];
    const address = this.get(frontend?.properties.publicIPAddress.id ?? "");
    if (address === undefined) throw new Refused(400, "InvalidResourceReference", "The public address was not found.");
    return String(address.properties["ipAddress"]);
  }

  #delete(call: Call, object: FakeObject): Reply {
    const { now, lagMs, powerMs, compute, disks, pools } = this.#parts;
    const { id, type, name } = object;
    const others = [...this.all.values()].filter((other) => other !== object).map(({ properties }) => properties);
    const references = JSON.stringify([others, [...compute.machines.values()].map(({ request }) => request)]);
    const code = inUseCodes[type];
    if (code != null && references.includes(`/${type}/${name}`)) throw new Refused(400, code, `${name} is in use.`);
    // A group takes its contents with it. Roles outlive their scope.
    for (const [key, other] of this.all) if (other === object || (isBelow(key, id) && !isGrant(other.type))) this.all.delete(key);
    for (const disk of disks.all.values()) if (isBelow(disk.id, id)) disks.destroy(disk);
    if (type === "loadBalancers") pools.balancers.delete(name);
    this.#deleted.push({ object, listedUntil: now() + lagMs + powerMs * 2 });
    if (isGrant(type)) return { status: 200, body: this.#json(object) };
    return id.includes("/Microsoft.Network/") ? { status: 202, headers: compute.begin(call, powerMs) } : { status: 200 };
  }

  #json({ id, type, name, etag, readyAt, tags, properties }: FakeObject): object {
    if (isGrant(type)) return { id, name, properties };
    const common = { id, name, location: "westeurope", tags, properties };
    if (!id.includes("/Microsoft.Network/")) return common;
    const provisioningState = readyAt > this.#parts.now() ? "Updating" : "Succeeded";
    return { ...common, etag, properties: { ...properties, provisioningState } };
  }
}

interface WrittenPool {
  readonly name: string;
  readonly properties: { readonly loadBalancerBackendAddresses?: FakePool["addresses"] };
}
