/** A local Aether, a control plane of Kubernetes with the chart installed by Helm, and operators that run with the chart's account. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Operator } from "@aether/cli/internal/testing/operator";
import type { Entry } from "@aether/core/internal/api/operations";
import { freePorts } from "@aether/node/internal/delivery/dns/testing/servers";
import { parseAccess } from "../aether/access.ts";
import { connectAether, ifFound, type Aether } from "../aether/client.ts";
import { marksOf } from "../deployment/marks.ts";
import { readyOf, type Status } from "../kinds/resources.ts";
import type { Written } from "../kube/client.ts";
import { secrets, type KubeObject, type Resource } from "../kube/objects.ts";
import { builtProgram, KubeCluster } from "./kube-cluster.ts";

export const chart = join(import.meta.dirname, "../../chart");
export const namespaces: Resource = { apiVersion: "v1", kind: "Namespace", plural: "namespaces" };
const deployments: Resource = { apiVersion: "apps/v1", kind: "Deployment", plural: "deployments" };
export const patience = { timeout: 120_000, interval: 200 };

const clusterFile = (size: number): string =>
  `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n`;

/** A machine whose disk is blank: QEMU runs, and nothing boots, so it costs next to nothing. */
export const idleMachine = { image: "blank", rootDisk: "temporary", cpu: "100m", memory: "32Mi", stop: { grace: "0s" } };

interface Container {
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value: string }[];
}

export interface LoggedEvent {
  readonly type: string;
  readonly id: string;
  readonly actor: string;
  /** Of an alert that many share. */
  readonly subjects?: readonly string[];
  readonly added?: readonly string[];
}

export interface RunningOperator {
  readonly process: ChildProcess;
  /** Of its probes. */
  readonly port: number;
  readonly metricsPort: number;
  log(): string;
  stop(signal?: NodeJS.Signals): Promise<void>;
}

// oxlint-disable-next-line typescript/no-explicit-any -- tests read what they please
export type Read = KubeObject<any, Status & Record<string, any>>;

export class Stage {
  readonly kube = new KubeCluster();
  readonly cli: Operator;
  /** As an operator of the whole cluster. */
  aether!: Aether;
  /** Of the chart's service account. */
  kubeconfig = "";
  readonly operators: RunningOperator[] = [];
  /** For an Aether in another network namespace: an access file with endpoints that this one reaches. */
  reach = (access: string): string => access;
  readonly #auditLog = join(this.kube.folder, "audit.log");
  readonly #ending = new AbortController();

  /** `size`: Aether's nodes. */
  constructor(size = 1) {
    this.cli = new Operator("under-k8s", clusterFile(size));
  }

  /**
   * The namespace `shop` has the credentials of the tenant shop, who has the artifact `blank`.
   * `source`: the chart's values, or manifests in its place.
   */
  async start(source: readonly string[] | string = []): Promise<void> {
    this.cli.env["AETHER_VM_NETWORK"] = "isolated";
    const disk = join(this.cli.folder, "blank.raw");
    writeFileSync(disk, Buffer.alloc(2 ** 20));
    const startAether = async (): Promise<void> => {
      await this.run("cluster", "bootstrap", "--config", this.cli.file);
      await this.run("tenant", "set", "shop");
      await this.run("artifact", "upload", disk, "--name", "blank@shop");
      this.aether = connectAether(parseAccess(await this.addPerson("root"), "root"));
    };
    const startKubernetes = async (): Promise<void> => {
      const policy = join(this.kube.folder, "audit.json");
      const users = ["system:serviceaccount:aether-system:aether-operator"];
      const rules = [
        { level: "Metadata", users, verbs: ["create", "update", "patch", "delete"], omitStages: ["RequestReceived"] },
      ];
      writeFileSync(policy, JSON.stringify({ apiVersion: "audit.k8s.io/v1", kind: "Policy", rules }));
      const apiServerFlags = [`--audit-policy-file=${policy}`, `--audit-log-path=${this.#auditLog}`];
      await this.kube.start({ controllers: ["garbagecollector", "namespace", "clusterrole-aggregation"], apiServerFlags });
      const helm = ["install", "aether", chart, "--namespace=aether-system", "--create-namespace"];
      const { code, stderr } = await (typeof source === "string"
        ? this.kube.run("kubectl", ["apply", "-f", "-"], source)
        : this.kube.run("helm", [...helm, ...source.map((each) => `--set=${each}`)]));
      if (code !== 0) throw new Error(stderr);
      this.kubeconfig = await this.kube.kubeconfigOf("aether-system", "aether-operator");
    };
    // One after the other: on a busy computer, a starting API server lets the members miss the time limit of their bootstrap.
    await startAether();
    await startKubernetes();
    await this.addNamespace("shop", await this.addPerson("k8s", "--tenant", "shop"));
  }

  /** `aether WORDS`, which must succeed. */
  async run(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.cli.run(...words);
    if (code !== 0) throw new Error(`aether ${words.join(" ")} ended with ${code}:\n${stderr}`);
    return stdout;
  }

  /** The access file. */
  async addPerson(name: string, ...flags: readonly string[]): Promise<Buffer> {
    const file = join(this.cli.folder, `${name}.pem`);
    await this.run("operator", "add", name, "--file", file, ...flags);
    writeFileSync(file, this.reach(readFileSync(file, "utf8")));
    return readFileSync(file);
  }

  accessOf(name: string): Buffer {
    return readFileSync(join(this.cli.folder, `${name}.pem`));
  }

  async addNamespace(name: string, access?: Buffer): Promise<void> {
    await this.kube.client.create(namespaces, { metadata: { name } });
    if (access !== undefined) await this.setCredentials(name, access);
  }

  async setCredentials(namespace: string, access: Buffer): Promise<void> {
    const metadata = { namespace, name: "aether-credentials" };
    const data = { "access.pem": access.toString("base64") };
    const { client } = this.kube;
    await ((await client.get(secrets, metadata))
      ? client.patch(secrets, metadata, { data })
      : client.create(secrets, { metadata, data }));
  }

  /** As its Deployment says, but with free ports and these `flags`. `preload` is a module that runs first. */
  async startOperator({ preload, flags = [] }: { preload?: string; flags?: readonly string[] } = {}): Promise<RunningOperator> {
    const { args, env }: Container = (await this.get(deployments, "aether-system/aether-operator"))!.spec.template.spec
      .containers[0];
    const [port = 0, metricsPort = 0] = await freePorts(2);
    const ports = [`--health-port=${port}`, `--metrics-port=${metricsPort}`];
    const nodeFlags = preload === undefined ? [] : [`--import=${preload}`];
    const words = [...nodeFlags, builtProgram, ...args, ...flags, ...ports, `--kubeconfig=${this.kubeconfig}`];
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    const child = spawn(process.execPath, words, { stdio: ["ignore", "ignore", "pipe"], env: variables });
    let log = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (log += text));
    const stop = async (signal: NodeJS.Signals = "SIGTERM"): Promise<void> => {
      if (child.exitCode === null && child.signalCode === null && child.kill(signal)) await once(child, "exit");
    };
    const running = { process: child, port, metricsPort, log: () => log, stop };
    this.operators.push(running);
    return running;
  }

  /** "VERB PATH" of all operators' writes to Kubernetes, without those to the Lease. */
  listWrites(): readonly string[] {
    return readFileSync(this.#auditLog, "utf8")
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as { verb: string; requestURI: string })
      .flatMap(({ verb, requestURI }) => (requestURI.includes("/leases") ? [] : `${verb} ${requestURI.replace(/\?.*/, "")}`));
  }

  /** A list that gains each event of Aether's log from now on. */
  async recordEvents(): Promise<readonly LoggedEvent[]> {
    const all: LoggedEvent[] = [];
    const note = ({ events, actor }: Entry): void => {
      for (const event of events as readonly LoggedEvent[]) all.push({ ...event, actor });
    };
    await new Promise<void>((onOpen, onError) => void this.aether.follow(onOpen, note, this.#ending.signal).catch(onError));
    return all;
  }

  /** The lines in which Kubernetes has refused any operator something. */
  get denials(): readonly string[] {
    return this.operators.flatMap((each) => each.log().match(/^.* is forbidden: User .*$/gm) ?? []);
  }

  create(resource: Resource, name: string, object: Omit<Written, "metadata">, metadata: object = {}): Promise<Read> {
    return this.kube.client.create<Read>(resource, { ...object, metadata: { namespace: "shop", name, ...metadata } });
  }

  /** `key` is NAME in the namespace shop, NAMESPACE/NAME, or /NAME for what has no namespace. */
  get(resource: Resource, key: string): Promise<Read | undefined> {
    return this.kube.client.get<Read>(resource, refOf(key));
  }

  patch(resource: Resource, key: string, patch: object, subresource?: "status"): Promise<Read> {
    return this.kube.client.patch<Read>(resource, refOf(key), patch, subresource);
  }

  remove(resource: Resource, key: string): Promise<void> {
    return this.kube.client.remove(resource, refOf(key));
  }

  /** "True Running: its message", "stale" while that is about an earlier generation, or "gone". */
  async readiness(resource: Resource, key: string): Promise<string> {
    const object = await this.get(resource, key);
    if (object === undefined) return "gone";
    const { status, reason, message, observedGeneration } = readyOf(object) ?? {};
    return observedGeneration === object.metadata.generation ? `${status} ${reason}: ${message}` : "stale";
  }

  /** Of an object in a namespace of the tenant shop. */
  workloadName(key: string): string {
    return marksOf(refOf(key), { name: "k8s@shop", tenant: "shop" }).name;
  }

  /** Its placements and how often they have started: a restart changes one of them. */
  async startsOf(key: string) {
    return (await this.workload(key))?.instances.map(({ placement, run, restarts }) => [placement, run, restarts]);
  }

  workload(key: string) {
    return ifFound(this.aether.workloads.get(this.workloadName(key)));
  }

  async dispose(): Promise<void> {
    for (const operator of this.operators) await operator.stop("SIGKILL");
    this.#ending.abort();
    this.aether?.close();
    await Promise.all([this.kube.dispose(), this.cli.dispose()]);
  }
}

function refOf(key: string) {
  const [name = "", namespace = "shop"] = key.split("/").toReversed();
  return { namespace: namespace === "" ? undefined : namespace, name };
}
