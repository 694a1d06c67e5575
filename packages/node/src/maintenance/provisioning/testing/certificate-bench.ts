/** A cluster in a cloud's fake with the entrance a1 behind the load balancer `front`, and a leader that works on its certificates. */
import { runPromise, sync } from "effect/Effect";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Instance } from "@aether/cloud/internal/contract/provider";
import type { EdgeWorld } from "@aether/cloud/internal/testing/edge-conformance";
import type { FaultPlan } from "@aether/cloud/internal/testing/http-fake";
import type { VirtualClock } from "@aether/cloud/internal/testing/virtual-clock";
import { AgentAdmitted, AgentJoined } from "@aether/core/internal/cluster/agent/events";
import { certificate } from "@aether/core/internal/delivery/certificate/certificate";
import { certificateController } from "@aether/core/internal/delivery/certificate/decide";
import { tlsRoutes, type HostCertificate } from "@aether/core/internal/delivery/certificate/routes";
import { cloudCertificate } from "@aether/core/internal/delivery/cloud-certificate/cloud-certificate";
import { cloudCertificateController } from "@aether/core/internal/delivery/cloud-certificate/decide";
import { EntranceOpened } from "@aether/core/internal/delivery/ingress/events";
import { defaultSettings, type EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { RoutingSet } from "@aether/core/internal/delivery/routing/events";
import { defaultDrain } from "@aether/core/internal/delivery/routing/plan";
import type { HttpRoute, Routing } from "@aether/core/internal/delivery/routing/spec";
import type { Command } from "@aether/core/internal/kernel/command";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { TenantSet } from "@aether/core/internal/workloads/tenant/events";
import type { Answer } from "@aether/store/internal/types";
import { deriveCa } from "../../../base/pki/cluster-ca.ts";
import { balancerCertificates } from "../balancer-certificates.ts";
import type { CertificateParts } from "../certificate-steps.ts";
import type { PeriodicTask } from "../executor.ts";
import { strayCertificates } from "../stray-certificates.ts";

export const host = "shop.example.com";
export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;
const stepMs = 150_000;

const authority = await deriveCa("a secret of this test", "uploads");
/** Valid for 30 days. */
export async function pemFor(...hosts: string[]): Promise<string> {
  const issued = await authority.issueEdge(hosts, 30);
  return issued.certificate + issued.key;
}

type Vendor = EdgeWorld & { readonly clock: VirtualClock; client(plan?: FaultPlan): CloudProvider };

export class CertificateBench {
  readonly world = makePlainWorld(registry);
  readonly vendor: Vendor;
  /** The value of every secret. */
  secret: string | null = null;
  /** Of the clusters of the same name that have machines. */
  otherClusterIds: readonly string[] = [];
  #tasks: readonly PeriodicTask[] = [];
  #isDead = false;
  #tenant: string | null = null;

  constructor(provider: string, vendor: Vendor) {
    this.vendor = vendor;
    // The certificates that tests upload are valid from the real date on.
    vendor.clock.advance(Math.max(0, Date.now() - vendor.clock.now()));
    const { name: id, id: clusterId } = vendor.cluster;
    const members = [{ name: "n1", member: 1, address: "10.0.0.1:7600" }];
    this.submit({ type: "InitialiseCluster", id, clusterId, size: 1, provider, configuration: {}, members });
    const joined = { key: "ab".repeat(32), token: "ab".repeat(6), address: "192.0.2.1", profile: defaultProfile };
    this.world.apply([AgentJoined.of("a1", joined), AgentAdmitted.of("a1", {})], { at: vendor.clock.now() });
    this.open({});
    this.elect();
  }

  /** Past the rules, which would ask for a machine. */
  open(more: Partial<EntranceSettings>): void {
    const settings = { ...defaultSettings, loadBalancers: ["front"], trustedProxies: ["10.0.0.0/16"], ...more };
    this.world.apply([EntranceOpened.of("a1", { settings })], { at: this.vendor.clock.now() });
  }

  /** A leader without memory. It dies, and records nothing more, after the first request for which `isFatal` is true. */
  elect(isFatal: (isChange: boolean) => boolean = () => false): void {
    this.#isDead = false;
    const { certificates } = this.vendor.client(({ method, url, headers, body }) => {
      const action = `${headers["x-amz-target"] ?? ""} ${Buffer.from(body ?? [])
        .toString()
        .slice(0, 40)}`;
      const isChange = method !== "GET" && !url.pathname.endsWith("/token") && !/Describe|\.List/.test(action);
      if (this.#isDead) return { kind: "unsent" };
      this.#isDead = isFatal(isChange);
      return undefined;
    });
    const clusterId = this.vendor.cluster.id;
    const instanceOf = (id: string) => ({ labels: { [labelKeys.clusterId]: id } }) as unknown as Instance;
    const parts = {
      clusterId,
      compute: { list: () => sync(() => [clusterId, ...this.otherClusterIds].map(instanceOf)) },
      cluster: this.vendor.cluster.name,
      world: this.world,
      now: this.vendor.clock.now,
      membersBalancer: null,
      certificates: certificates as CertificateParts["certificates"],
      readSecret: () => Promise.resolve(this.secret),
      submit: (command: Command) => {
        const message = this.#isDead ? "the leader is dead" : this.submit(command);
        return Promise.resolve({ ok: message === "done", rejection: { message } } as Answer);
      },
    };
    this.#tasks = [balancerCertificates(parts), strayCertificates(parts)];
  }

  #findDue(): ReturnType<PeriodicTask["due"]> {
    return this.#tasks.map((task) => task.due()).find((work) => work !== null) ?? null;
  }

  /** "done", or the refusal and its hint. */
  submit(input: Command): string {
    const rule = registry.command(input.type)!;
    const command = rule.parse(input);
    if ("rejected" in command) throw new Error(JSON.stringify(command));
    const context = { actor: rule.roles.includes("member") ? memberOf("n1") : operator, at: this.vendor.clock.now() };
    const decision = rule.decide(this.world, command, { ...context, bits: "0".repeat(32) });
    if ("rejected" in decision) return `${decision.message}; ${decision.hint}`;
    if (decision.events.length > 0) this.world.apply(decision.events, context);
    return "done";
  }

  /** From now on, routes are those of this tenant's service. */
  grant(tenant: string, hosts: readonly string[]): void {
    const policy = { kinds: [], pools: [], priorityMax: 0, hosts };
    this.world.apply([TenantSet.of(tenant, { tenant: { quota: {}, vlan: null, policy } })], { at: this.vendor.clock.now() });
    this.#tenant = tenant;
  }

  route(...given: readonly Partial<HttpRoute>[]): string {
    return this.submit({ type: "SetRouting", id: this.#tenant ?? "web", routing: this.#routing(given) });
  }

  /** As the deployments of one blueprint do, each of which was checked without the others. */
  routePastRules(...given: readonly Partial<HttpRoute>[]): void {
    const event = RoutingSet.of(this.#tenant ?? "web", { revision: this.world.index, routing: this.#routing(given) });
    this.world.apply([event], { at: this.vendor.clock.now() });
  }

  #routing(given: readonly Partial<HttpRoute>[]): Routing {
    const routes = given.map((route) => ({ host, path: "/", ...route }));
    return { tenant: this.#tenant, routes, sides: [], rules: [], sticky: null, drain: defaultDrain, concurrency: 0 };
  }

  terminateTls(): () => readonly string[] {
    return this.vendor.edge.terminateTls!("front");
  }

  /** Lets the controllers and the leader work for this long. */
  async pass(ms: number): Promise<void> {
    const { clock } = this.vendor;
    for (const until = clock.now() + ms; ; clock.advance(stepMs)) {
      for (const controller of [certificateController, cloudCertificateController])
        for (const command of controller.reconcile(this.world, { sweep: true, changed: new Set(), due: [] }, clock.now()))
          this.submit(command);
      for (let runs = 0, work = this.#findDue(); work !== null && runs < 20; runs++, work = this.#findDue()) {
        await work(new AbortController().signal);
        if (this.#isDead) this.elect();
      }
      if (clock.now() >= until) return;
    }
  }

  /** Lets them work once, this many days later. */
  async skip(days: number): Promise<void> {
    this.vendor.clock.advance(days * dayMs);
    await this.pass(0);
  }

  /** The summaries of the alert conditions that hold. */
  alerts(): readonly string[] {
    const now = this.vendor.clock.now();
    const findingsOf = <R>(noun: Noun<R>) =>
      [...this.world.all(noun)].flatMap(({ id, row }) => noun.conditions!.map(({ check }) => check(row, id, this.world, now)));
    return [...findingsOf(cloudCertificate), ...findingsOf(certificate)].flatMap((finding) =>
      finding === null || finding === "unknown" ? [] : finding.summary,
    );
  }

  /** The vendor finds the DNS record of `host`. */
  async validate(): Promise<void> {
    await this.vendor.edge.validate?.(this.shown().cloud?.id ?? "");
    await this.pass(hourMs / 4);
  }

  /** As `aether ingress tls renew` does. */
  async renew(): Promise<void> {
    this.submit(tlsRoutes.routes.renew.command!(this.world, { params: { host } } as never) as Command);
    await this.pass(0);
  }

  /** As `aether ingress tls list` gets them. */
  list(): readonly HostCertificate[] {
    const answer = tlsRoutes.routes.list.read!(this.world, { index: 1, caller: operator, now: this.vendor.clock.now() } as never);
    return (answer as { certificates: readonly HostCertificate[] }).certificates;
  }

  shown(): HostCertificate {
    return this.list().find((one) => one.host === host && one.source === "cloud")!;
  }

  async atVendor(): Promise<readonly string[]> {
    const listed = await runPromise(this.vendor.provider.certificates!.list!(clusterLabels(this.vendor.cluster.name)));
    return listed.map(({ ref }) => ref);
  }
}
