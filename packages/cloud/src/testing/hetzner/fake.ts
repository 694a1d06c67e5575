/**
 * Hetzner Cloud in memory, with the habits that matter: names are unique, things take time, lists lag behind, pages are small, an
 * action locks its server, quotas and rooms are finite, calls are counted. Every request and every answer is held against
 * the vendor's API as model.ts states it; what does not fit is in `violations`.
 */
import type { HttpRequest, HttpResponse } from "../../http/transport.ts";
import type { VendorFake } from "../http-fake.ts";
import type { Traffic } from "../machines.ts";
import { checkRequest, checkResponse } from "../openapi-check.ts";
import { firewallJson, pricingJson, type FakeRule } from "./catalogue.ts";
import { changeTarget, refuseIfInUse, updateService, uploaded } from "./edge.ts";
import { carrying, pageOf } from "./lists.ts";
import { hetznerModel } from "./model.ts";
import { fakeDefaults, type FakeHetznerOptions } from "./options.ts";
import { bootOf, orderOf, Refused } from "./orders.ts";
import { FakeProject, found } from "./project.ts";
import * as resources from "./resources.ts";
import * as rows from "./rows.ts";
import type { FakeAction, FakeBalancer, FakeCertificate, FakeServer } from "./rows.ts";
import { FakeVolumes } from "./volumes.ts";

/** Told in the document's prose, for all lists. */
export const pagingNames: readonly string[] = ["page", "per_page"];

interface Call {
  readonly method: string;
  readonly path: string;
  readonly id: number;
  readonly query: URLSearchParams;
  readonly body: Record<string, unknown>;
}
type Reply = readonly [status: number, body?: unknown];

export class FakeHetzner implements VendorFake {
  readonly servers = new Map<number, FakeServer>();
  readonly balancers = new Map<number, FakeBalancer>();
  readonly certificates = new Map<number, FakeCertificate>();
  readonly project: FakeProject;
  readonly volumes: FakeVolumes;
  readonly violations: string[] = [];
  /** "POST /servers", in the order they came. */
  readonly calls: string[] = [];
  /** Ids of all servers that ever were. */
  readonly made: number[] = [];
  /** Servers whose guests take no notice of the power button. */
  readonly deaf = new Set<number>();
  readonly sick = new Set<number>();
  /** What is said of a target that is to be removed and is not there: the vendor has several codes for it. */
  absentTarget = { code: "load_balancer_target_not_found", message: "load balancer target not found" };
  /** What the next action ends in. */
  failNextAction: { readonly code: string; readonly message: string } | null = null;
  readonly #actions = new Map<number, FakeAction>();
  readonly #options: FakeHetznerOptions;
  #lastId = 1000;
  #left: number;
  #countedAt: number;

  constructor(options: Pick<FakeHetznerOptions, "now"> & Partial<FakeHetznerOptions>) {
    this.#options = { ...fakeDefaults, ...options };
    this.project = new FakeProject(Object.keys(this.#options.room));
    this.volumes = new FakeVolumes({
      options: this.#options,
      server: (id) => this.#server(id),
      isLocked: (server) => this.#isLocked(server),
      newId: () => this.#newId(),
      start: (command, id, ms) => ({ succeeds: this.failNextAction === null, action: this.#start(command, id, ms, "volume") }),
    });
    this.#left = this.#options.callsPerHour;
    this.#countedAt = this.#options.now();
  }

  readonly handle = (request: HttpRequest): HttpResponse => {
    const path = request.url.pathname;
    this.#pass();
    this.calls.push(`${request.method} ${path.replaceAll(/\d+/g, "{id}")}`);
    const body =
      request.body === null ? undefined : (JSON.parse(Buffer.from(request.body).toString()) as Record<string, unknown>);
    const query = [...request.url.searchParams];
    const checked = checkRequest(hetznerModel, { method: request.method, path, query, body }, pagingNames);
    this.violations.push(...checked.violations.map((violation) => `${request.method} ${path}: ${violation}`));
    const call = {
      method: request.method,
      path,
      id: Number(/\d+/.exec(path)?.[0]),
      query: request.url.searchParams,
      body: body ?? {},
    };
    const [status, answer] = this.#replyTo(request, call);
    if (checked.operation !== null)
      this.violations.push(...checkResponse(hetznerModel, checked.operation, status, answer, "meta"));
    return this.#response(status, answer);
  };

  readonly refusal = (status: number, headers: Readonly<Record<string, string>>): HttpResponse => {
    const code = { 403: "forbidden", 429: "rate_limit_exceeded" }[status] ?? "service_error";
    // A gateway's own pages are no JSON of the vendor's.
    if (status === 404 || status === 502 || status === 504)
      return { status, headers, body: Buffer.from("<html>bad gateway</html>") };
    return { status, headers, body: Buffer.from(JSON.stringify({ error: { code, message: "by plan", details: null } })) };
  };

  /** The guest ends by itself, or a person pulls the plug. */
  crash(id: number): void {
    const server = this.#server(id);
    this.#options.machines.stop(String(id), "hard");
    server.status = "off";
    server.next = [];
  }

  isRunning(id: number): boolean {
    this.#pass();
    return this.servers.get(id)?.status === "running";
  }

  traffic(): Traffic {
    this.#pass();
    return resources.deriveTraffic(this);
  }

  /** Every object that was made through the API and still exists. */
  leftovers(): string[] {
    this.#pass();
    const certificates = [...this.certificates.values()].map(({ name }) => `certificate ${name}`);
    const volumes = [...this.volumes.all.values()].map(({ name }) => `disk ${name}`);
    return [...resources.listLeftovers(this), ...certificates, ...volumes];
  }

  addBalancer(name: string, networks: readonly number[] = []): FakeBalancer {
    const balancer: FakeBalancer = { id: this.#newId(), name, networks, targets: [], selector: null };
    this.balancers.set(balancer.id, balancer);
    return balancer;
  }

  #replyTo(request: HttpRequest, call: Call): Reply {
    try {
      this.#count();
      this.#authorise(request);
      return this.#route(call);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return [error.status, { error: { code: error.code, message: error.message, details: error.details } }];
    }
  }

  #response(status: number, answer: unknown): HttpResponse {
    const headers = {
      "content-type": "application/json",
      "ratelimit-limit": String(this.#options.callsPerHour),
      "ratelimit-remaining": String(Math.floor(this.#left)),
      "ratelimit-reset": String(Math.ceil(this.#options.now() / 1000) + 3600),
      "x-correlation-id": `fake-${this.calls.length}`,
    };
    return { status, headers, body: Buffer.from(answer === undefined ? "" : JSON.stringify(answer)) };
  }

  #count(): void {
    const { now, callsPerHour } = this.#options;
    this.#left = Math.min(callsPerHour, this.#left + ((now() - this.#countedAt) * callsPerHour) / 3_600_000);
    this.#countedAt = now();
    if (this.#left < 1) throw new Refused(429, "rate_limit_exceeded", "limit of 3600 requests per hour reached");
    this.#left -= 1;
  }

  #authorise({ headers, method }: HttpRequest): void {
    const { token, readOnlyToken } = this.#options;
    const given = headers["authorization"];
    if (given === `Bearer ${token}`) return;
    if (given !== `Bearer ${readOnlyToken}`)
      throw new Refused(401, "unauthorized", `unable to authenticate with ${given ?? "nothing"}`);
    if (method !== "GET") throw new Refused(403, "token_readonly", "this token may only read");
  }

  #route(call: Call): Reply {
    const route = `${call.method} ${call.path.replace(/\d+/, "{id}")}`;
    const named = <A extends { readonly name: string }>(items: readonly A[]): readonly A[] => {
      const name = call.query.get("name");
      return name === null ? items : items.filter((item) => item.name === name);
    };
    const search = (key: string, items: readonly Pick<FakeCertificate, "name" | "labels">[]): Reply => [
      200,
      this.#page(call, key, carrying(call.query.get("label_selector"), named(items))),
    ];
    switch (route) {
      case "GET /servers":
        return this.#listServers(call, named);
      case "POST /servers":
        return this.#createServer(call.body);
      case "GET /servers/{id}":
        return [200, { server: this.#serverJson(this.#server(call.id)) }];
      case "PUT /servers/{id}":
        this.#server(call.id).labels = call.body["labels"] as Record<string, string>;
        return [200, { server: this.#serverJson(this.#server(call.id)) }];
      case "DELETE /servers/{id}":
        return this.#deleteServer(call.id);
      case "GET /actions":
        return [
          200,
          this.#page(
            call,
            "actions",
            call.query.getAll("id").flatMap((id) => this.#actionJson(Number(id))),
          ),
        ];
      case "GET /load_balancers":
        return search(
          "load_balancers",
          [...this.balancers.values()].map((one) => this.#balancerJson(one)),
        );
      case "GET /certificates":
        return search("certificates", [...this.certificates.values()].map(rows.certificateJson));
      case "GET /networks":
        return search("networks", resources.listNetworks(this));
      case "GET /firewalls":
        return search("firewalls", this.project.firewalls.map(firewallJson));
      case "GET /placement_groups":
        return search("placement_groups", resources.listGroups(this));
      case "GET /placement_groups/{id}":
        return [200, { placement_group: found(resources.listGroups(this), call.id, "placement group") }];
      case "GET /volumes":
        return search("volumes", this.volumes.listed());
      case "GET /volumes/{id}/actions":
        return [
          200,
          this.#page(
            call,
            "actions",
            this.#runningOn("volume", call.id).flatMap(({ id }) => this.#actionJson(id)),
          ),
        ];
      case "GET /pricing":
        return [200, { pricing: pricingJson }];
      default:
        return this.volumes.answer(route, call.id, call.body) ?? this.#routeDeeper(route, call);
    }
  }

  #routeDeeper(route: string, call: Call): Reply {
    const action = /^POST \/(servers|load_balancers)\/\{id\}\/actions\/(\w+)$/.exec(route);
    if (action?.[1] === "servers") return this.#power(this.#server(call.id), action[2] ?? "");
    if (action?.[1] === "load_balancers") return this.#changeBalancer(call.id, action[2] ?? "", call.body);
    const [, kind = "", one] = /^GET \/(\w+)(\/\{id\})?$/.exec(route) ?? [];
    const things = one === undefined ? this.project.list(kind, call.query) : null;
    if (things !== null) return [200, this.#page(call, kind, things)];
    const thing = one === undefined ? null : this.project.read(kind, call.id);
    if (thing !== null) return [200, thing];
    switch (route) {
      case "POST /firewalls/{id}/actions/set_rules":
        this.project.setRules(call.id, call.body["rules"] as readonly FakeRule[]);
        return [201, { actions: [] }];
      case "POST /networks":
        return [201, resources.createNetwork(this, this.#newId(), call.body)];
      case "POST /placement_groups":
        return [201, resources.createGroup(this, this.#newId(), call.body)];
      case "POST /firewalls":
        return [201, resources.createFirewall(this, this.#newId(), call.body)];
      case "POST /load_balancers":
        return this.#createBalancer(call.body);
      case "DELETE /networks/{id}":
      case "DELETE /placement_groups/{id}":
      case "DELETE /firewalls/{id}":
        resources.deleteResource(this, call.id);
        return [204];
      case "DELETE /load_balancers/{id}":
        if (this.failNextAction === null) resources.deleteResource(this, call.id);
        return [201, { action: this.#start("delete_load_balancer", call.id, this.#options.actionMs, "load_balancer") }];
      case "POST /certificates":
        return this.#upload(call.body);
      // The provider asks for many at once; the vendor's own command for one.
      case "GET /actions/{id}": {
        const [only] = this.#actionJson(call.id);
        if (only === undefined) throw new Refused(404, "not_found", `action ${call.id} not found`);
        return [200, { action: only }];
      }
      case "GET /certificates/{id}":
        return [200, { certificate: rows.certificateJson(this.#certificate(call.id)) }];
      case "DELETE /certificates/{id}":
        refuseIfInUse(this.#certificate(call.id), this.balancers.values());
        this.certificates.delete(call.id);
        return [204];
      default:
        throw new Refused(404, "not_found", `no route ${route}`);
    }
  }

  #listServers(call: Call, named: (items: readonly FakeServer[]) => readonly FakeServer[]): Reply {
    const visible = [...this.servers.values()].filter((server) => this.#options.now() - server.createdAt >= this.#options.lagMs);
    const chosen = carrying(call.query.get("label_selector"), named(visible));
    return [
      200,
      this.#page(
        call,
        "servers",
        chosen.toSorted((a, b) => a.id - b.id).map((server) => this.#serverJson(server)),
      ),
    ];
  }

  #createServer(body: Record<string, unknown>): Reply {
    const { now, bootMs, attachMs, actionMs, machines } = this.#options;
    const order = orderOf(body, {
      ...this.#options,
      project: this.project,
      servers: [...this.servers.values()],
    });
    const id = this.#newId();
    const server: FakeServer = {
      id,
      ...order,
      createdAt: now(),
      attachedAt: now() + attachMs,
      listensAt: machines.boot(bootOf(id, order)),
      addresses: machines.addressesOf?.(String(id)),
      status: "initializing",
      next: [
        { at: now() + bootMs / 2, status: "starting" },
        { at: now() + bootMs, status: "running" },
      ],
    };
    this.servers.set(server.id, server);
    this.made.push(server.id);
    const create = this.#start("create_server", server.id, actionMs);
    const next = [this.#start("start_server", server.id, bootMs)];
    // Beside the start, and neither locks the server for the other.
    for (const _ of server.networks) next.push(this.#start("attach_to_network", server.id, attachMs, "network"));
    const answer = { server: this.#serverJson(server), action: create, next_actions: next };
    return [201, { ...answer, root_password: "YItygq1v3GYjjMomLaKc" }];
  }

  #serverJson(server: FakeServer) {
    return rows.serverJson(server, this.#options.now());
  }

  #deleteServer(id: number): Reply {
    const server = this.#server(id);
    if (server.status !== "deleting") {
      this.volumes.releaseAllOf(id);
      this.#options.machines.destroy(String(id));
      server.status = "deleting";
      server.next = [{ at: this.#options.now() + this.#options.deleteMs, status: "gone" }];
      for (const balancer of this.balancers.values()) {
        balancer.targets = balancer.targets.filter((target) => target.server.id !== id);
      }
    }
    return [200, { action: this.#start("delete_server", id, this.#options.deleteMs) }];
  }

  #runningOn(type: string, id: number): readonly FakeAction[] {
    const now = this.#options.now();
    return [...this.#actions.values()].filter(
      ({ resource, endsAt }) => resource.type === type && resource.id === id && endsAt > now,
    );
  }

  #isLocked(server: FakeServer): boolean {
    return server.status === "deleting" || this.#runningOn("server", server.id).length > 0;
  }

  #power(server: FakeServer, command: string): Reply {
    const { now, actionMs } = this.#options;
    if (this.#isLocked(server)) throw new Refused(423, "locked", "an action is running on this server");
    const error = this.failNextAction;
    const action = this.#start(`${command}_server`, server.id, actionMs);
    const at = now() + actionMs;
    if (error === null) {
      const { machines } = this.#options;
      const name = String(server.id);
      if (command === "poweroff") machines.stop(name, "hard");
      if (command === "poweron") machines.start(name);
      if (command === "shutdown" && !this.deaf.has(server.id)) machines.stop(name, "graceful");
      if (command === "reboot") {
        machines.stop(name, "graceful");
        machines.start(name);
      }
      if (command === "poweroff") server.next = [{ at, status: "off" }];
      if (command === "poweron") server.next = [{ at, status: "running" }];
      // The button is pressed within the action; the guest takes its time after it.
      if (command === "shutdown" && !this.deaf.has(server.id)) server.next = [{ at: at + actionMs * 2, status: "off" }];
    }
    return [201, { action }];
  }

  #createBalancer(body: Record<string, unknown>): Reply {
    const { machines, actionMs } = this.#options;
    const id = this.#newId();
    const balancer = resources.createBalancer(this, id, body, machines.reserveAddress?.() ?? `192.0.2.${id % 250}`);
    const action = this.#start("create_load_balancer", id, actionMs, "load_balancer");
    return [201, { load_balancer: this.#balancerJson(balancer), action }];
  }

  #changeBalancer(id: number, command: string, body: Record<string, unknown>): Reply {
    const balancer = this.balancers.get(id);
    if (balancer === undefined) throw new Refused(404, "not_found", `no load balancer ${id}`);
    const server = body["server"] as { readonly id: number } | undefined;
    if (command === "update_service") updateService(balancer, body);
    else if (command.endsWith("_service")) resources.changeServices(balancer, command, body);
    else if (server === undefined) throw new Refused(422, "invalid_input", "only server targets are taken");
    else {
      const target = { server: this.#server(server.id).id, isPrivate: body["use_private_ip"] === true };
      const sharesNetwork = this.#server(server.id).networks.some((network) => balancer.networks.includes(network));
      if (target.isPrivate && !sharesNetwork) throw new Refused(422, "server_not_attached_to_network", "not in the network");
      changeTarget(balancer, command, target, this.absentTarget);
    }
    return [201, { action: this.#start(command, id, this.#options.actionMs, "load_balancer") }];
  }

  #upload(body: Record<string, unknown>): Reply {
    const made = { id: this.#newId(), createdAt: this.#options.now() };
    const certificate = uploaded(body, this.certificates.values(), made);
    this.certificates.set(certificate.id, certificate);
    return [201, { certificate: rows.certificateJson(certificate), action: null }];
  }

  #start(command: string, id: number, ms: number, type = "server") {
    const now = this.#options.now();
    const action: FakeAction = {
      id: this.#newId(),
      command,
      startedAt: now,
      endsAt: now + ms,
      resource: { id, type },
      error: this.failNextAction,
    };
    this.failNextAction = null;
    this.#actions.set(action.id, action);
    return rows.actionJson(action, now);
  }

  #actionJson(id: number) {
    const action = this.#actions.get(id);
    return action === undefined ? [] : [rows.actionJson(action, this.#options.now())];
  }

  #balancerJson(balancer: FakeBalancer) {
    const chosen = balancer.selector === null ? [] : carrying(balancer.selector, [...this.servers.values()]);
    const ids = chosen.map(({ id }) => id);
    return rows.balancerJson(balancer, ids, (server) => {
      if (this.sick.has(server)) return "unhealthy";
      return this.isRunning(server) ? "healthy" : "unknown";
    });
  }

  #server(id: number): FakeServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new Refused(404, "not_found", `server with ID '${id}' not found`);
    return server;
  }

  #certificate(id: number): FakeCertificate {
    const certificate = this.certificates.get(id);
    if (certificate === undefined) throw new Refused(404, "not_found", `certificate with ID '${id}' not found`);
    return certificate;
  }

  #page(call: Call, key: string, items: readonly unknown[]): object {
    return pageOf(call.query, key, items, key === "servers" ? this.#options.pageMax : 50);
  }

  #newId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  /** Lets happen what is due. */
  #pass(): void {
    const now = this.#options.now();
    this.volumes.pass();
    for (const server of this.servers.values()) {
      for (let [next] = server.next; next !== undefined && next.at <= now; [next] = server.next) {
        server.next.shift();
        server.status = next.status;
        if (next.status === "gone") this.servers.delete(server.id);
      }
    }
  }
}
