/**
 * Microsoft Azure in memory, with the habits that matter: create-or-change by name, operations that go on after the answer and may
 * fail there, lists that lag and come in small pages with absolute links, tokens for one audience, quotas, zones with room for some,
 * pools with etags, a vault that keeps what was deleted. Every request and every answer is held against the vendor's model.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { HttpRequest, HttpResponse } from "../../http/transport.ts";
import type { VendorFake } from "../http-fake.ts";
import { noMachines, type Machines, type Traffic } from "../machines.ts";
import { checkRequest, checkResponse, type ModelSlice } from "../openapi-check.ts";
import { actionsOf } from "./actions.ts";
import { groupOf, isBelow, Refused, type Call, type Reply } from "./answers.ts";
import { callName, operationOf } from "./call-name.ts";
import { imageGiB, images, skusOf } from "./catalog.ts";
import { FakeDirectory, type FakePrincipal } from "./directory.ts";
import { FakeDisks } from "./fake-disks.ts";
import { FakeGroup } from "./fake-group.ts";
import { FakeMachines } from "./fake-machines.ts";
import { FakeObjects } from "./fake-objects.ts";
import { FakePools } from "./fake-pools.ts";
import { FakeVault } from "./fake-vault.ts";
import { orderOf } from "./machine-request.ts";
import { deriveTraffic } from "./traffic.ts";

export interface FakeAzureOptions {
  readonly now: () => number;
  readonly principals: readonly FakePrincipal[];
  /** As whom a machine acts whose identity was not made through the API. */
  readonly machineClient: string | null;
  readonly tokenMs: number;
  /** From the create to running. */
  readonly bootMs: number;
  readonly powerMs: number;
  readonly deleteMs: number;
  /** How long lists do not show what was made. Longer than none, shorter than the boot. */
  readonly lagMs: number;
  readonly issueMs: number;
  readonly showsMaking: boolean;
  readonly pageMax: number;
  readonly machinesMax: number;
  readonly room: Readonly<Record<string, number>>;
  /** How far the vendor's clock is ahead of ours. */
  readonly aheadMs: number;
  /** Resource providers that the subscription has not registered. */
  readonly unregistered: readonly string[];
  /** Actions that whoever asks may not do. */
  readonly forbidden: readonly string[];
  /** May states of the whole subscription be listed? */
  readonly isWholeSeen: boolean;
  readonly machines: Machines;
}

export const place = {
  tenant: "11111111-2222-3333-4444-555555555555",
  subscription: "0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9",
  resourceGroup: "Fleet-RG",
  region: "westeurope",
} as const;
export const group = `/subscriptions/${place.subscription}/resourceGroups/${place.resourceGroup}`;
export const operator: FakePrincipal = {
  client: "99999999-8888-7777-6666-555555555555",
  secret: "azure~secret-0123456789abcdef",
};
export const reader: FakePrincipal = {
  client: "99999999-8888-7777-6666-000000000000",
  secret: "azure~reader-0123456789",
  isReader: true,
};

export const fakeDefaults = {
  principals: [operator, reader],
  machineClient: null,
  tokenMs: 3_600_000,
  bootMs: 6_000,
  powerMs: 2_000,
  deleteMs: 3_000,
  lagMs: 2_000,
  issueMs: 20_000,
  showsMaking: true,
  pageMax: 2,
  machinesMax: 100,
  room: { "": 50, "1": 50, "2": 50, "3": 50 },
  aheadMs: 0,
  unregistered: [],
  forbidden: [],
  isWholeSeen: true,
  machines: noMachines,
};

const file = join(import.meta.dirname, "../../../../../fixtures/cloud-models/azure.json");
export const azureModel = JSON.parse(readFileSync(file, "utf8")) as ModelSlice;
/** What the vendor puts into the links of its pages. */
export const pagingNames: readonly string[] = ["$skiptoken"];

const managementAudience = "https://management.azure.com";
const vaultAudience = "https://vault.azure.net";

export class FakeAzure implements VendorFake {
  readonly violations: string[] = [];
  /** "PUT virtualMachines/{name}", in the order they came. */
  readonly calls: string[] = [];
  readonly directory: FakeDirectory;
  readonly compute: FakeMachines;
  readonly disks: FakeDisks;
  readonly pools: FakePools;
  readonly group: FakeGroup;
  readonly vault: FakeVault;
  readonly objects: FakeObjects;
  readonly #options: FakeAzureOptions;
  /** When each of the unregistered services becomes usable, once somebody has asked for it. */
  readonly #registeredAt = new Map<string, number>();

  constructor(options: Pick<FakeAzureOptions, "now"> & Partial<FakeAzureOptions>) {
    this.#options = { ...fakeDefaults, ...options };
    const { now, aheadMs } = this.#options;
    this.directory = new FakeDirectory({ ...this.#options, now: () => now() + aheadMs, tenant: place.tenant });
    this.compute = new FakeMachines(this.#options);
    this.disks = new FakeDisks(this.#options, this.compute);
    this.pools = new FakePools(group);
    this.group = new FakeGroup(group);
    this.objects = new FakeObjects({ ...this.#options, compute: this.compute, disks: this.disks, pools: this.pools });
    this.vault = new FakeVault(this.#options);
  }

  readonly handle = (request: HttpRequest): HttpResponse => {
    this.compute.pass();
    const call = callOf(request);
    this.calls.push(callName(call.method, call.path));
    if (call.path.endsWith("/oauth2/v2.0/token") && call.method === "POST") {
      return this.#response(this.directory.token(call.path, new URLSearchParams(Buffer.from(request.body ?? "").toString())));
    }
    if (call.path === "/metadata/scheduledevents") return this.#listScheduledEvents(request);
    if (call.path === "/metadata/identity/oauth2/token")
      return this.#response(
        this.directory.machineToken(request, this.#principalOf(this.objects.ofType("userAssignedIdentities").at(-1)?.id ?? "")),
      );
    const polled = operationOf(call.path);
    const query = [...call.query];
    const body = request.body === null ? undefined : call.body;
    const checked =
      polled !== null ? null : checkRequest(azureModel, { method: call.method, path: call.path, query, body }, pagingNames);
    for (const violation of checked?.violations ?? []) this.violations.push(`${call.method} ${call.path}: ${violation}`);
    const reply = this.#replyTo(call, checked?.operation ?? polled);
    if (checked?.operation != null) {
      this.violations.push(...checkResponse(azureModel, checked.operation, reply.status, reply.body, "nextLink"));
    }
    return this.#response(reply);
  };

  readonly refusal = (status: number, headers: Readonly<Record<string, string>>): HttpResponse => {
    // A gateway's own pages are no JSON of the vendor's.
    if (status === 404 || status === 502 || status === 504)
      return { status, headers, body: Buffer.from("<html>bad gateway</html>") };
    const code =
      { 401: "InvalidAuthenticationToken", 403: "AuthorizationFailed", 429: "TooManyRequests" }[status] ?? "InternalServerError";
    return { status, headers, body: Buffer.from(JSON.stringify({ error: { code, message: "by plan" } })) };
  };

  traffic(): Traffic {
    this.compute.pass();
    return deriveTraffic(this);
  }

  /** Every object that was made through the API and still exists. */
  leftovers(): string[] {
    this.compute.pass();
    const { machines, cards, disks, addresses } = this.compute;
    const ids = [machines, cards, disks, this.disks.all, addresses, this.objects.all].flatMap((objects) =>
      [...objects.values()].map(({ id }) => id),
    );
    return ids.map((id) => id.split("/").slice(-2).join(" "));
  }

  /** The metadata service of one machine, which gives out the identity that the machine was ordered with. */
  metadataOf(vmId: string): VendorFake {
    const handle = (request: HttpRequest): HttpResponse => {
      if (request.url.pathname === "/metadata/scheduledevents") return this.#listScheduledEvents(request);
      const machine = [...this.compute.machines.values()].find((one) => one.vmId === vmId);
      const identity = machine === undefined ? undefined : orderOf(machine.request).identity;
      return this.#response(
        this.directory.machineToken(request, identity === undefined ? undefined : this.#principalOf(identity)),
      );
    };
    return { handle, refusal: this.refusal };
  }

  /** The types of the events that every machine that asks is told of, such as `Freeze` or `Preempt`. */
  readonly scheduledEvents: string[] = [];

  #listScheduledEvents({ url, headers }: HttpRequest): HttpResponse {
    if (headers["metadata"] !== "true" || !url.searchParams.has("api-version"))
      return this.#response({ status: 400, body: { error: "Bad request. Required metadata header not specified" } });
    const events = this.scheduledEvents.map((type) => ({ EventType: type, EventStatus: "Scheduled", EventSource: "Platform" }));
    return this.#response({ status: 200, body: { DocumentIncarnation: events.length, Events: events } });
  }

  #principalOf(identity: string): FakePrincipal | undefined {
    const made = this.objects.get(identity);
    if (made !== undefined) return { client: String(made.properties["principalId"]), needsRoles: true };
    return this.#options.principals.find(({ client }) => client === this.#options.machineClient);
  }

  #refuseUnpermitted(call: Call, operation: string, { client, needsRoles = false }: FakePrincipal): void {
    for (const action of actionsOf(operation)) {
      // Operations and the list of sizes lie outside of every group. Azure's Karpenter reads both with roles on one group alone.
      const path =
        /\/(operations|diskOperations|skus)\/read$/.test(action) && !action.includes("/publishers/") ? null : call.path;
      const scope = action.endsWith("/assign/action") ? orderOf(call.body).identity : path;
      if (scope === undefined) continue;
      if (this.#options.forbidden.includes(action) || (needsRoles && !this.objects.actionsOf(client, scope).includes(action)))
        throw new Refused(
          403,
          "AuthorizationFailed",
          `The client '${client}' may not perform '${action}' over '${scope ?? call.path}'.`,
        );
    }
  }

  #registrationOf(service: string): string {
    if (!this.#options.unregistered.includes(service)) return "Registered";
    const registeredAt = this.#registeredAt.get(service);
    if (registeredAt === undefined) return "NotRegistered";
    return registeredAt > this.#options.now() ? "Registering" : "Registered";
  }

  #replyTo(call: Call, operation: string | null): Reply {
    try {
      const isVault = /^\/(secrets|certificates)\b/.test(call.path);
      const principal = this.directory.authorise(call.headers["authorization"], isVault ? vaultAudience : managementAudience);
      if (principal.isReader === true && call.method !== "GET") {
        throw new Refused(
          403,
          "AuthorizationFailed",
          `The client '${principal.client}' does not have authorization to perform this action.`,
        );
      }
      if (operation !== null) this.#refuseUnpermitted(call, operation, principal);
      return isVault ? this.vault.handle(call) : this.#manage(call, principal);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return { status: error.status, body: { error: error.error } };
    }
  }

  #response({ status, body, headers }: Reply): HttpResponse {
    const { now, aheadMs } = this.#options;
    const all = {
      // Nothing is of no kind.
      ...(body === undefined ? {} : { "content-type": "application/json" }),
      date: new Date(now() + aheadMs).toUTCString(),
      "x-ms-request-id": `fake-${this.calls.length}`,
      "x-ms-ratelimit-remaining-subscription-reads": "11999",
      ...headers,
    };
    return { status, headers: all, body: Buffer.from(body === undefined ? "" : JSON.stringify(body)) };
  }

  #manage(call: Call, principal: FakePrincipal): Reply {
    const [, , subscription, groups, name, ...rest] = call.path.split("/");
    if (subscription !== place.subscription)
      throw new Refused(404, "SubscriptionNotFound", `The subscription '${subscription ?? ""}' could not be found.`);
    if (groups === undefined) {
      return {
        status: 200,
        body: { id: `/subscriptions/${subscription}`, subscriptionId: subscription, displayName: "Fleet", state: "Enabled" },
      };
    }
    if (groups === "locations") {
      return { status: 200, body: { value: [place.region, "westus2", "northeurope"].map((one) => ({ name: one })) } };
    }
    if (groups === "providers" && (rest.length === 0 || rest[0] === "register")) {
      if (call.method === "POST") this.#registeredAt.set(name ?? "", this.#options.now() + this.#options.powerMs);
      const registrationState = this.#registrationOf(name ?? "");
      return { status: 200, body: { id: call.path, namespace: name, registrationState } };
    }
    if (this.#options.unregistered.some((one) => call.path.includes(`/${one}/`) && this.#registrationOf(one) !== "Registered")) {
      const message = `The subscription is not registered to use namespace '${name ?? ""}'. See https://aka.ms/rps-not-found.`;
      throw new Refused(409, "MissingSubscriptionRegistration", message);
    }
    if (groups === "providers") return this.#subscriptionWide(call, rest);
    const makesGroup = call.method === "PUT" && rest.length === 0;
    if (!makesGroup && !isBelow(call.path, group) && this.objects.get(groupOf(call.path)) === undefined) {
      throw new Refused(404, "ResourceGroupNotFound", `Resource group '${name ?? ""}' could not be found.`);
    }
    const ofObject = this.objects.reply(call);
    if (ofObject !== null) return ofObject;
    if (rest.length === 0) return { status: 200, body: { id: group, name: place.resourceGroup, location: place.region } };
    const reply = this.#inGroup(call, rest.slice(1), principal);
    const made = call.query.has("$skiptoken") ? [] : this.objects.list(call.path);
    if (made.length === 0) return reply;
    const page = reply.body as { readonly value: readonly object[] };
    return { ...reply, body: { ...page, value: [...made, ...page.value] } };
  }

  #inGroup(call: Call, [provider, type = "", name = "", ...rest]: readonly string[], principal: FakePrincipal): Reply {
    const { compute } = this;
    // Of the group, or of a single thing in it.
    if (call.path.endsWith("/Microsoft.Authorization/permissions")) {
      const notActions = ["Microsoft.Blueprint/*", ...this.#options.forbidden];
      return { status: 200, body: { value: [{ actions: [principal.isReader === true ? "*/read" : "*"], notActions }] } };
    }
    const there = isBelow(call.path, group) ? this.group.reply(call) : null;
    if (there !== null) return there;
    const verb = rest.join("/") === "providers/Microsoft.Resources/tags/default" ? "tags" : rest.join("/");
    switch (`${provider ?? ""}/${type}`) {
      case "Microsoft.Compute/virtualMachines":
        if (call.method === "PUT") this.#refuseMissingReferences(call);
        if (verb === "attachDetachDataDisks") return this.disks.change(call, compute.get(name));
        if (call.query.get("forceDeletion") === "true" && compute.machines.get(name)?.dataDisks[0] !== undefined)
          this.violations.push(`${name} is deleted by force, which is not for a machine whose disks are to be used again`);
        return name === "" ? compute.list(call, false) : compute.handle(call, name, verb);
      case "Microsoft.Compute/disks":
        return this.disks.handle(call, name);
      case "Microsoft.Compute/images":
      case "Microsoft.Compute/galleries":
        return name === "golden" || name === "ours"
          ? {
              status: 200,
              body: { id: call.path, name: rest.at(-1) ?? name, location: place.region, properties: ownImage(type) },
            }
          : notFound(name);
      case "Microsoft.Network/networkInterfaces":
        return name === "" ? compute.listParts(call, compute.cards) : compute.part(call, compute.cards, name);
      case "Microsoft.Network/publicIPAddresses":
        return name === "" ? compute.listParts(call, compute.addresses) : compute.part(call, compute.addresses, name);
      case "Microsoft.Network/loadBalancers":
        if (rest.length === 0) return notFound(name);
        return this.pools.handle(call, name, rest[1] ?? "", (ms) => compute.begin(call, ms));
      default:
        return name === "" ? { status: 200, body: { value: [] } } : notFound(name);
    }
  }

  /** A group that was made through the API holds only what was made in it. */
  #refuseMissingReferences({ body }: Call): void {
    const { subnet, securityGroup, identity } = orderOf(body);
    for (const id of [subnet.replace(/\/subnets\/.*/, ""), securityGroup, identity]) {
      if (id !== undefined && this.objects.get(groupOf(id)) !== undefined && this.objects.get(id) === undefined)
        throw new Refused(400, "InvalidResourceReference", `Resource ${id} was not found.`);
    }
  }

  #subscriptionWide(call: Call, path: readonly string[]): Reply {
    const [first = "", , kind = ""] = path;
    if (first === "virtualMachines") {
      if (!this.#options.isWholeSeen)
        throw new Refused(403, "AuthorizationFailed", "The client does not have authorization over this scope.");
      return this.compute.list(call, call.query.get("statusOnly") === "true");
    }
    if (first === "skus") {
      const isHere = call.query.get("$filter") === `location eq '${place.region}'`;
      return { status: 200, body: { value: isHere ? skusOf(place.region) : [] } };
    }
    if (operationOf(call.path) !== null) return this.compute.operation(call);
    if (kind === "usages") return { status: 200, body: { value: usages(this.compute.machines.size, this.#options.machinesMax) } };
    if (kind !== "publishers") return notFound(kind);
    const [, , , publisher, , , , offer, , sku, , version] = path;
    const resources = (names: readonly string[]): Reply => ({
      status: 200,
      body: [...new Set(names)].map((one) => ({ id: "/x", name: one, location: place.region })),
    });
    const named = Object.keys(images).map((one) => one.split(":"));
    if (offer === undefined) return resources(named.flatMap(([by, one = ""]) => (by === publisher ? [one] : [])));
    if (sku === undefined)
      return resources(named.flatMap(([by, of, one = ""]) => (by === publisher && of === offer ? [one] : [])));
    const name = `${publisher ?? ""}:${offer}:${sku}`;
    const image = images[name];
    if (image === undefined) return notFound(name.replaceAll(":", " "));
    const newest = "0.20260101.1";
    if (version === undefined) return resources([newest]);
    if (version !== newest) return notFound(version);
    const { architecture, generation: hyperVGeneration, controllers } = image;
    const features = [{ name: "DiskControllerTypes", value: controllers }];
    const properties = {
      architecture,
      hyperVGeneration,
      features,
      osDiskImage: { operatingSystem: "Linux", sizeInGb: imageGiB.marketplace },
    };
    return { status: 200, body: { id: "/x", name: newest, location: place.region, properties } };
  }
}

const ownImage = (type: string): object => ({
  storageProfile:
    type === "images"
      ? { osDisk: { osType: "Linux", osState: "Generalized", diskSizeGB: imageGiB.own } }
      : { osDiskImage: { sizeInGB: imageGiB.own } },
});

function notFound(what: string): never {
  throw new Refused(404, "NotFound", `${what} was not found.`);
}

const usages = (used: number, most: number) => [
  { unit: "Count", currentValue: used * 2, limit: most * 2, name: { value: "cores", localizedValue: "Total Regional vCPUs" } },
  {
    unit: "Count",
    currentValue: used * 2,
    limit: most * 2,
    name: { value: "standardBsv2Family", localizedValue: "Standard Bsv2 Family vCPUs" },
  },
];

function callOf({ method, url, headers, body }: HttpRequest): Call {
  const isForm = headers["content-type"]?.startsWith("application/x-www-form-urlencoded") === true;
  return {
    method,
    path: decodeURI(url.pathname),
    query: url.searchParams,
    headers,
    body: body === null || isForm ? {} : (JSON.parse(Buffer.from(body).toString()) as Record<string, unknown>),
    origin: headers["host"] === undefined ? url.origin : `http://${headers["host"]}`,
  };
}
