/** Three members, each an entrance, and releases of the example shop on them. For the trial and the bench. */
import { randomUUID } from "node:crypto";
import { copyFileSync, globSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { DeploymentShown, DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { declaredService } from "@aether/core/internal/delivery/blueprint/service";
import { isFinal, type State } from "@aether/core/internal/delivery/deployment/transitions";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { haproxyObstacle } from "@aether/node/internal/agent/delivery/ingress/haproxy/haproxy";
import { lockName } from "@aether/node/internal/agent/folder";
import { ProxyFolder } from "@aether/node/internal/agent/helper-process/proxy-folder";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { parseProcess, type ProcessId } from "@aether/node/internal/agent/workloads/runtime/processes";
import { openHttpClient, type HttpClient } from "@aether/node/internal/cluster/client/http-client";
import { readLockHolder } from "@aether/system/internal/lock";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Written } from "../../../base/context/api.ts";
import { currentClient } from "../../../testing/many-settings.ts";
import { Operator } from "../../../testing/operator.ts";

export interface Entrance {
  readonly node: string;
  readonly proxy: "haproxy" | "builtin";
  readonly port: number;
}

export interface Release {
  /** The shop names it in its answers. */
  readonly version: number;
  /** The keys of `[deployment]`, as TOML. */
  readonly deployment?: string;
  readonly instances?: number;
  readonly fault?: string;
  /** Between two health checks. */
  readonly checkMs?: number;
  /** Instead of the shop. */
  readonly command?: readonly string[];
}

export const hasHaproxy = (await haproxyObstacle()) === null;
export const slowFaultMs = 2_000;
export const hostOf = (service: string): string => `${service}.test`;

const shop = join(import.meta.dirname, "../../../../../../fixtures/applications/shop/shop.mjs");
const clusterFile = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
/** For anything that a healthy cluster does in seconds. */
const patienceMs = 150_000;

export class Site {
  readonly operator = new Operator("deploy", clusterFile);
  readonly entrances: Entrance[] = [];
  readonly #pollMs: number;
  #client: HttpClient | undefined;
  #isStopped = false;

  /** `pollMs`: between two looks at something that is awaited. */
  constructor(pollMs: number) {
    this.#pollMs = pollMs;
  }

  /** n2 has the built-in proxy. */
  async form(): Promise<void> {
    await this.#aether("cluster", "bootstrap", "--config", this.operator.file);
    copyFileSync(shop, join(this.operator.folder, "shop.mjs"));
    this.#client = openHttpClient({ ...(await currentClient(this.operator.home)), timeoutMs: 10_000 });
    for (const node of ["n1", "n2", "n3"]) {
      const proxy = hasHaproxy && node !== "n2" ? "haproxy" : "builtin";
      const port = await freePort();
      const ports = ["--http-port", String(port), "--https-port", String(await freePort())];
      await this.#aether("ingress", "open", node, "--proxy", proxy, "--address", "127.0.0.1", ...ports);
      this.entrances.push({ node, proxy, port });
    }
  }

  /** Each service is an application of its own. Resolves with the deployment's id. */
  async deploy(service: string, release: Release): Promise<string> {
    const { version, deployment = "", instances = 2, fault = "none", checkMs = 1_000, command } = release;
    const text = `name = "${service}"
[deployment]
${deployment}
[[services]]
command = ${JSON.stringify(command ?? [process.execPath, join(this.operator.folder, "shop.mjs")])}
instances = ${instances}
memory = "128MiB"
environment = { RELEASE = "${version}", FAULT = "${fault}", SLOW_MS = "${slowFaultMs}" }
health = { path = "/up", interval = "${checkMs}ms", failures = ${30_000 / checkMs} }
routes = [{ host = "${hostOf(service)}" }]`;
    const parsed = parseBlueprint(text, { env: {}, isFile: () => false, readText: () => "" });
    if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
    const services = parsed.ok.services.map((each) => declaredService(each, withoutCpuLimit(toSpec(each.workload.file, {}))));
    const { answer } = await this.call<Written>("PUT", `/v1/applications/${service}`, { services });
    return (answer as DeployPlan).services[0]?.deployment ?? "";
  }

  steer = (id: string, verb: "promote" | "rollback" | "complete"): Promise<Written> =>
    this.call("POST", `/v1/deployments/${id}/${verb}`, {});

  /** Rejects as soon as the deployment has ended in another state. */
  reaches(id: string, state: State): Promise<DeploymentShown> {
    return this.until(`${id} is ${state}`, async () => {
      const shown = await this.call<DeploymentShown>("GET", `/v1/deployments/${id}`);
      if (shown.state === state) return shown;
      if (isFinal(shown.state)) throw new Error(`${id} was to be ${state}, but is ${shown.state}: ${shown.reason}`);
      return undefined;
    });
  }

  async until<A>(what: string, look: () => Promise<A | undefined> | A | undefined): Promise<A> {
    for (const end = performance.now() + patienceMs; performance.now() < end && !this.#isStopped; await sleep(this.#pollMs)) {
      const found = await look();
      if (found !== undefined) return found;
    }
    throw new Error(`waited in vain until ${what}`);
  }

  /** It goes on through a change of the leader. */
  call<A>(method: "GET" | "PUT" | "POST", path: string, body?: object): Promise<A> {
    const options = body && { body, idempotencyKey: randomUUID() };
    return this.until(`${method} ${path} is answered`, async () => {
      const answer = await this.#client!.call(method, path, options);
      if (answer.ok) return answer.body as A;
      if (["invalid", "conflict", "not_found"].includes(answer.rejection.reason))
        throw new Error(`${method} ${path}: ${answer.rejection.message}`);
      return undefined;
    });
  }

  /** The guard, which leads the proxy's process group. */
  proxyOf = (node: string): ProcessId | null => new ProxyFolder(this.#dataOf(node)).leaderOf("proxy");

  /** Its pid. */
  agentOf = async (node: string): Promise<number> => (await readLockHolder(join(this.#dataOf(node), lockName)))!.pid;

  /** `instance`: WORKLOAD.SLOT. Null also between two runs, when the agent has removed the file. */
  processOf(instance: string): ProcessId | null {
    const [file] = globSync(join(this.#dataOf("*"), "tasks", `${instance}.*`, "pid"));
    return file === undefined ? null : parseProcess(textIn(file));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#client?.close();
    await this.operator.dispose();
  }

  #dataOf = (node: string): string => join(this.operator.clusterFolder, "agents", node, "data");

  async #aether(...words: readonly string[]): Promise<void> {
    const { code, stderr } = await this.operator.run(...words);
    if (code !== 0) throw new Error(`aether ${words.join(" ")}: ${stderr}`);
  }
}

/** A share of this machine that so many instances could reserve would starve them. */
function withoutCpuLimit({ template, ...spec }: WorkloadSpec): WorkloadSpec {
  return { ...spec, template: { ...template, resources: { ...template.resources, cpuMillis: 0 } } };
}
