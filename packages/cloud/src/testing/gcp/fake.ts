/**
 * Google Cloud in memory, with the habits that matter: every change is an operation that may fail after it was accepted, the same
 * requestId is the same operation, names are unique in a zone, lists lag and may lack a part, labels have a version, tokens end.
 * Every request and every answer is held against the vendor's published models; what does not fit is in `violations`.
 */
import type { HttpRequest, HttpResponse } from "../../http/transport.ts";
import type { VendorFake } from "../http-fake.ts";
import { noMachines, type Traffic } from "../machines.ts";
import { FakeDisks } from "./disks.ts";
import { FakeEdge } from "./edge.ts";
import { FakeGroups } from "./groups.ts";
import { FakeMachines, type Ending, type MachineOptions } from "./machines.ts";
import { checkGcpRequest, checkGcpResponse, seenRequest } from "./model.ts";
import { FakeProject } from "./project.ts";
import { Refused, type Call, type Reply } from "./refused.ts";
import * as rows from "./rows.ts";
import { FakeTokens, project } from "./tokens.ts";
import { FakeIam } from "./iam.ts";
import { FakeObjects } from "./objects.ts";
import { callPermissions } from "./permissions.ts";
import { deriveTraffic } from "./traffic.ts";

export interface FakeGcpOptions extends MachineOptions {
  readonly tokenSeconds: number;
  /** How long lists do not show what was made. */
  readonly lagMs: number;
  readonly pageMax: number;
  /** How far the vendor's clock is ahead of ours. */
  readonly aheadMs: number;
  /** Calls to Compute Engine in a minute of its clock. */
  readonly perMinute: number;
  /** Permissions that whoever asks does not have. */
  readonly lacking: readonly string[];
}

export const region = "europe-west1";

export const fakeDefaults = {
  bootMs: 8_000,
  operationMs: 4_000,
  deleteMs: 5_000,
  stopMs: 3_000,
  vmsMax: 100,
  room: { [`${region}-b`]: 50, [`${region}-c`]: 50, "us-east1-b": 50 },
  machines: noMachines,
  tokenSeconds: 3600,
  lagMs: 2_000,
  pageMax: 2,
  aheadMs: 0,
  perMinute: Infinity,
  constraints: [],
  lacking: [],
};

export class FakeGcp implements VendorFake {
  readonly machines: FakeMachines;
  readonly disks: FakeDisks;
  readonly groups: FakeGroups;
  readonly edge: FakeEdge;
  readonly project: FakeProject;
  readonly objects: FakeObjects;
  readonly iam: FakeIam;
  readonly tokens: FakeTokens;
  readonly violations: string[] = [];
  /** "POST …/instances", in the order they came; names and numbers left out. */
  readonly calls: string[] = [];
  /** Zones that aggregated lists cannot reach. */
  readonly unreachable = new Set<string>();
  /** What the next operation ends in. */
  failNextOperation: { readonly code: string; readonly message: string } | null = null;
  readonly #operations = new Map<string, rows.FakeOperation>();
  readonly #options: FakeGcpOptions;
  #minute = { begunAt: 0, calls: 0 };

  constructor(options: Pick<FakeGcpOptions, "now"> & Partial<FakeGcpOptions>) {
    const all = { ...fakeDefaults, ...options };
    this.#options = all;
    this.iam = new FakeIam(all.now, all.lagMs);
    const hasAccount = (email: string): boolean => this.iam.hasAccount(email);
    this.machines = new FakeMachines(all, hasAccount);
    this.disks = new FakeDisks(all, this.machines);
    this.groups = new FakeGroups(this.machines, () => all.now() + all.operationMs);
    this.project = new FakeProject({ region, zones: Object.keys(all.room), lacking: all.lacking, hasAccount });
    this.objects = new FakeObjects(this.project.firewalls, this.groups, () => all.machines.reserveAddress?.());
    this.edge = new FakeEdge(all.now, all.operationMs);
    this.tokens = new FakeTokens({ now: () => all.now() + all.aheadMs, lifeSeconds: all.tokenSeconds });
  }

  readonly handle = (request: HttpRequest): HttpResponse => {
    this.machines.pass();
    const isForm = request.headers["content-type"] === "application/x-www-form-urlencoded";
    const given = isForm ? { ...request, body: null } : request;
    const form = Buffer.from(request.body ?? "").toString();
    const seen = seenRequest(given);
    const body = isForm ? Object.fromEntries(new URLSearchParams(form)) : ((seen.body ?? {}) as Record<string, unknown>);
    const call: Call = { method: request.method, path: request.url.pathname, query: request.url.searchParams, body };
    this.calls.push(callOf(request));
    const token = this.#guarded(call, () => this.tokens.reply(call, request.headers));
    if (token !== null) return this.#response(token);
    const checked = checkGcpRequest(seen);
    this.violations.push(...checked.violations.map((violation) => `${request.method} ${seen.path}: ${violation}`));
    const reply = this.#guarded(call, () => {
      if (!this.tokens.isGood(request.headers["authorization"])) {
        throw new Refused(401, call.path.startsWith("/compute/") ? "authError" : "UNAUTHENTICATED", "Invalid Credentials");
      }
      this.#charge(call, request.headers);
      this.#authorize(call, checked.operation ?? "", this.tokens.accountOf(request.headers["authorization"]));
      return this.iam.reply(call) ?? this.objects.reply(call) ?? this.edge.reply(call) ?? this.#answer(call);
    });
    if (checked.operation !== null) this.violations.push(...checkGcpResponse(checked.operation, ...reply));
    return this.#response(reply);
  };

  readonly refusal = (status: number, headers: Readonly<Record<string, string>>): HttpResponse => {
    // A gateway's own pages are no JSON of the vendor's.
    if (status === 404 || status === 502 || status === 504) {
      return { status, headers, body: Buffer.from("<html>bad gateway</html>") };
    }
    const reason = { 401: "authError", 403: "forbidden", 429: "rateLimitExceeded" }[status] ?? "backendError";
    return { status, headers, body: Buffer.from(JSON.stringify(new Refused(status, reason, "by plan").json(true))) };
  };

  isRunning(id: string): boolean {
    this.machines.pass();
    const [zone = "", name = ""] = id.split("/");
    return this.machines.all.get(`${zone}/${name}`)?.status === "RUNNING";
  }

  traffic(): Traffic {
    this.machines.pass();
    return deriveTraffic(this);
  }

  /** Everything that was made through the API and still exists. Boot disks and the machines' addresses end with their machines. */
  leftovers(): string[] {
    this.machines.pass();
    const disks = this.disks.names().map((name) => `disk ${name}`);
    return [...this.machines.all.keys(), ...disks, ...this.objects.made.keys(), ...this.iam.leftovers()];
  }

  /** Somebody deletes the machine in the vendor's console. `id` is its number. */
  vanish(id: string): void {
    for (const vm of this.machines.all.values()) if (vm.id === id) this.machines.remove(vm.zone, vm.name);
  }

  /** The metadata service as the machine with this number sees it. */
  metadataOf(id: string): VendorFake {
    const handle = ({ url, headers }: HttpRequest): HttpResponse => {
      const email = [...this.machines.all.values()].find((vm) => vm.id === id)?.account ?? null;
      return this.#response(this.#guarded({ path: url.pathname }, () => this.tokens.metadata(url.pathname, headers, email)));
    };
    return { handle, refusal: this.refusal };
  }

  #authorize({ method, path, body }: Call, operation: string, email: string): void {
    const target = method === "POST" && typeof body["name"] === "string" ? `${path}/${body["name"]}` : path;
    const [attached] = (body["serviceAccounts"] ?? []) as readonly { readonly email: string }[];
    const [, zone, name] = /\/zones\/([^/]+)\/instances\/([^/]+)/.exec(target) ?? [];
    const account = attached?.email ?? this.machines.all.get(`${zone}/${name}`)?.account ?? undefined;
    // A machine's boot disk has the machine's name.
    const disk = (body["source"] as string | undefined) ?? target.replace("/instances/", "/disks/");
    for (const permission of callPermissions[operation] ?? []) {
      if (permission === "compute.resourcePolicies.use" && body["resourcePolicies"] === undefined) continue;
      const object = permission.startsWith("compute.disks.") ? disk : target;
      const resource = permission === "iam.serviceAccounts.actAs" ? account : object;
      if (resource === undefined) continue;
      if (this.#options.lacking.includes(permission) || !this.iam.allows(email, permission, resource))
        throw new Refused(403, "forbidden", `Required '${permission}' permission for '${resource}'`);
    }
  }

  /** Every call counts for somebody: Compute Engine's for the project in their path, the others' for that of who calls. */
  #charge({ path }: Call, headers: HttpRequest["headers"]): void {
    if (!path.startsWith("/compute/")) {
      if (headers["x-goog-user-project"] !== undefined || !this.tokens.isOfLogin(headers["authorization"])) return;
      const message = "This API requires a quota project, which is not set by default for local Application Default Credentials.";
      throw new Refused(403, "SERVICE_DISABLED", message);
    }
    const { now, aheadMs, perMinute } = this.#options;
    const begunAt = Math.floor((now() + aheadMs) / 60_000);
    this.#minute = { begunAt, calls: begunAt === this.#minute.begunAt ? this.#minute.calls + 1 : 1 };
    if (this.#minute.calls <= perMinute) return;
    throw new Refused(403, "rateLimitExceeded", "Quota exceeded for quota metric 'Queries' and limit 'Queries per minute'.");
  }

  #guarded<Answer>(call: Pick<Call, "path">, answer: () => Answer): Answer | Reply {
    try {
      return answer();
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return [error.status, error.json(call.path.startsWith("/compute/"))];
    }
  }

  #response([status, answer]: Reply): HttpResponse {
    const date = new Date(this.#options.now() + this.#options.aheadMs).toUTCString();
    const isText = typeof answer === "string";
    const headers = { "content-type": isText ? "application/text" : "application/json", date, "metadata-flavor": "Google" };
    return { status, headers, body: Buffer.from(isText ? answer : JSON.stringify(answer)) };
  }

  #answer(call: Call): Reply {
    const { path } = call;
    const there = this.project.reply(call);
    if (there !== null) return there;
    const base = `/compute/v1/projects/${project}`;
    if (path !== base && !path.startsWith(`${base}/`)) {
      throw new Refused(403, "forbidden", `Permission denied on ${path}, or there is no such project`);
    }
    return this.#compute(path.slice(base.length), call);
  }

  #compute(path: string, call: Call): Reply {
    const zones = Object.keys(this.#options.room);
    if (path === "") return [200, rows.projectJson(project)];
    if (path === `/regions/${region}`) {
      const quotas = [
        ["CPUS", 24, 2 * this.machines.all.size] as const,
        ["IN_USE_ADDRESSES", 8, 0] as const,
        ["SSD_TOTAL_GB", 1000, 0] as const,
      ];
      return [
        200,
        rows.regionJson(
          region,
          zones.filter((zone) => zone.startsWith(region)),
          quotas,
        ),
      ];
    }
    if (path.startsWith("/aggregated/")) return this.#aggregated(path.slice("/aggregated/".length), call.query);
    const [, zone, kind, name, verb] = /^\/zones\/([^/]+)\/(\w+)(?:\/([^/]+))?(?:\/(\w+))?$/.exec(path) ?? [];
    if (zone === undefined || !zones.includes(zone)) throw new Refused(404, "notFound", `The resource '${path}' was not found`);
    const at = { zone, name: name ?? "" };
    switch (`${call.method} ${kind ?? ""}${name === undefined ? "" : "/x"}${verb === undefined ? "" : "/verb"}`) {
      case "GET operations/x":
        return this.#operation(at.name);
      case "GET instances/x":
        return [200, rows.vmJson(this.machines.get(zone, at.name))];
      case "POST instances":
        return this.#begin(call, zone, () => this.machines.insert(zone, call.body));
      case "DELETE instances/x":
        return this.#begin(call, zone, () => this.machines.remove(zone, at.name));
      case "POST instances/x/verb":
        return this.#begin(call, zone, () => this.#changeMachine(zone, at.name, verb ?? "", call));
      case "GET disks/x":
        return [200, this.disks.read(zone, at.name)];
      case "POST disks":
        return this.#begin(call, zone, () => this.disks.insert(zone, call.body));
      case "POST disks/x/verb":
      case "DELETE disks/x":
        return this.#begin(call, zone, () => this.disks.change(zone, at.name, verb ?? "delete", call.body));
      case "POST networkEndpointGroups/x/verb": {
        const key = `${zone}/${at.name}`;
        if (verb === "listNetworkEndpoints") return [200, this.groups.list(key, call.query)];
        return this.#begin(call, zone, () => this.groups.change(key, (verb ?? "").replace("NetworkEndpoints", ""), call.body));
      }
      default:
        throw new Refused(404, "notFound", `no route ${call.method} ${path}`);
    }
  }

  #changeMachine(zone: string, name: string, verb: string, { body, query }: Call): Ending {
    if (verb === "setLabels") return this.machines.setLabels(zone, name, body);
    if (verb === "attachDisk") return this.disks.attach(this.machines.get(zone, name), body);
    if (verb === "detachDisk") return this.disks.detach(this.machines.get(zone, name), query.get("deviceName"));
    return this.machines.power(zone, name, verb);
  }

  /** The same requestId for the same thing is answered with the operation that it has begun, however that has ended. */
  #begin(call: Call, zone: string, act: () => Ending): Reply {
    const requestId = call.query.get("requestId") ?? "";
    if (!/^[0-9a-f]{8}-[0-9a-f]{4}-[45][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/.test(requestId)) {
      throw new Refused(400, "invalid", `requestId ${requestId} is no UUID`);
    }
    const asked = `${call.method} ${call.path}`;
    const known = [...this.#operations.values()].find((operation) => operation.requestId === requestId);
    if (known !== undefined) {
      if (known.asked !== asked) throw new Refused(400, "invalid", `requestId ${requestId} was used for ${known.asked}`);
      return this.#operation(known.name);
    }
    const planned = this.failNextOperation;
    const ending = planned === null ? act() : this.#failing(call, planned);
    this.failNextOperation = null;
    const name = `operation-${this.#operations.size + 1}`;
    this.#operations.set(name, { ...ending, name, zone, requestId, asked, startedAt: this.#options.now() });
    return this.#operation(name);
  }

  #failing({ path }: Call, error: { readonly code: string; readonly message: string }): Ending {
    const endsAt = this.#options.now() + this.#options.operationMs;
    return { type: "failing", target: path.slice(path.lastIndexOf("/") + 1), targetId: "1", endsAt, error };
  }

  #operation(name: string): Reply {
    const operation = this.#operations.get(name);
    if (operation === undefined) throw new Refused(404, "notFound", `The resource '${name}' was not found`);
    return [200, rows.operationJson(operation, this.#options.now())];
  }

  #aggregated(kind: string, query: URLSearchParams): Reply {
    const { pageMax, room } = this.#options;
    const matches = parseFilter(query.get("filter") ?? "");
    const found = this.#listed(kind).filter(({ json }) => matches(json));
    const from = Number(query.get("pageToken") ?? "0");
    const next = from + Math.min(Number(query.get("maxResults") ?? "500"), pageMax);
    const shown = found.slice(from, next).filter(({ zone }) => !this.unreachable.has(zone));
    const scopes = Object.keys(room).map((zone) => {
      const items = shown.filter((one) => one.zone === zone).map(({ json }) => json);
      const code = this.unreachable.has(zone) ? "UNREACHABLE" : "NO_RESULTS_ON_PAGE";
      const part = items.length > 0 ? { [kind]: items } : { warning: { code, message: `zones/${zone}: ${code}` } };
      return [`zones/${zone}`, part] as const;
    });
    const missing = [...this.unreachable].map((zone) => `projects/${project}/zones/${zone}`);
    return [
      200,
      {
        kind: `compute#${kind}AggregatedList`,
        items: Object.fromEntries(scopes),
        ...(missing.length === 0 ? {} : { unreachables: missing }),
        ...(next < found.length ? { nextPageToken: String(next) } : {}),
      },
    ];
  }

  #listed(kind: string): readonly { readonly zone: string; readonly json: Listed }[] {
    const { now, lagMs } = this.#options;
    if (kind === "disks") return this.disks.list();
    if (kind === "instances") {
      const shown = [...this.machines.all.values()].filter((vm) => now() - vm.createdAt >= lagMs);
      return shown.map((vm) => ({ zone: vm.zone, json: rows.vmJson(vm) }));
    }
    return [...this.groups.all.keys()].map((key) => {
      const [zone = "", name = ""] = key.split("/");
      return { zone, json: { name, zone: `x/zones/${zone}`, networkEndpointType: "GCE_VM_IP_PORT" } };
    });
  }
}

interface Listed {
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** `name = "n"`, or `(labels.k = "v") (labels.l = "w")`, ANDed. */
function parseFilter(filter: string): (item: Listed) => boolean {
  const [, wanted] = /^name = "(.*)"$/.exec(filter) ?? [];
  if (wanted !== undefined) return ({ name }) => name === wanted;
  const parts = [...filter.matchAll(/\(labels\.([a-z0-9_-]+) = "([a-z0-9_-]+)"\)( |$)/g)];
  if (parts.map(([whole]) => whole).join("") !== filter) {
    throw new Refused(400, "invalid", `Invalid value for field 'filter': '${filter}'.`);
  }
  return ({ labels = {} }) => parts.every(([, key = "", value]) => labels[key] === value);
}

/** What kind of call a request is: its path without the names. */
export const callOf = ({ method, url }: Pick<HttpRequest, "method" | "url">): string =>
  `${method} ${url.pathname
    .replace(`/compute/v1/projects/${project}`, "")
    .replace(`/v1/projects/${project}`, "")
    .replace("/locations/global", "")
    .replace(/^\/zones\/[^/]+/, "")
    .replace(/^(\/\w+)\/[^/:]+/, (whole, kind: string) => (kind === "/aggregated" ? whole : `${kind}/{x}`))}`;
