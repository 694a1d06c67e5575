/** Runs one kind's passes, and writes what they find into the status. See docs/internals/kubernetes.md. */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Aether } from "../aether/client.ts";
import { isMovedAway } from "../kinds/provider.ts";
import { readyOf, type Status } from "../kinds/resources.ts";
import { hasStatus, type KubeClient, type Selection } from "../kube/client.ts";
import { Informer } from "../kube/informer.ts";
import { keyOf, type KubeObject, type Resource } from "../kube/objects.ts";
import { WorkQueue } from "../kube/work-queue.ts";
import type { Credentials } from "./credentials.ts";
import { Interruption, nextStatus, outcomeOfRefusal, stalled, type Outcome } from "./outcome.ts";
import type { Recorder } from "./recorder.ts";
import { topic, type Topics } from "./topics.ts";

export interface Context {
  readonly kube: KubeClient;
  readonly signal: AbortSignal;
  readonly selection: Selection;
  readonly topics: Topics;
  readonly credentials: Credentials;
  readonly recorder: Recorder;
}

export type Reconciled = KubeObject<unknown, Status>;

/** Undefined leaves the status as it is. */
export type Reconcile<T extends Reconciled> = (pass: Pass<T>) => Promise<Outcome | undefined>;

const finalizer = "aether.infra/finalizer";
const clusterIdKey = "aether.infra/cluster-id";

export const hasFinalizer = ({ metadata }: KubeObject): boolean => metadata.finalizers?.includes(finalizer) === true;

/** An informer whose changes wake the passes that have read from it. */
export function informerOf<T extends KubeObject>(
  { kube, signal, selection, topics }: Context,
  resource: Resource,
  { onChange, ...options }: Selection & { readonly isOptional?: boolean; readonly onChange?: (object: T) => void },
): Informer<T> {
  const publish = (object: T): void => {
    topics.publish(topic.object(resource, object.metadata));
    onChange?.(object);
  };
  return new Informer<T>(kube, resource, { ...selection, ...options, onChange: publish }, signal);
}

export class Controller<T extends Reconciled> {
  readonly informer: Informer<T>;
  readonly queue: WorkQueue;
  readonly #subscriptions = new Map<string, (() => void)[]>();
  /** Keys whose pass is under way. The watch may bring a pass's own write before its answer does, and that must not wake it again. */
  readonly #active = new Set<string>();
  readonly #context: Context;
  readonly #reconcile: Reconcile<T>;
  readonly #isPausable: boolean;

  /** `isPausable`: its objects always have the condition Paused. */
  constructor(context: Context, resource: Resource, reconcile: Reconcile<T>, isPausable = false) {
    this.#context = context;
    this.#reconcile = reconcile;
    this.#isPausable = isPausable;
    this.queue = new WorkQueue(resource.kind, (key) =>
      this.#run(key).catch((error: unknown) => (error instanceof Interruption ? undefined : Promise.reject(error as Error))),
    );
    const onChange = ({ metadata }: T): void => {
      if (!this.#active.has(keyOf(metadata))) this.queue.add(keyOf(metadata));
      if (metadata.namespace !== undefined) context.credentials.protection.add(metadata.namespace);
    };
    this.informer = informerOf(context, resource, { onChange });
  }

  async #run(key: string): Promise<Outcome["again"]> {
    for (const end of this.#subscriptions.get(key) ?? []) end();
    this.#subscriptions.delete(key);
    const [name = "", namespace] = key.split("/").toReversed();
    const object = this.informer.get({ namespace, name });
    // Only a deletion that a finalizer holds up deletes anything in Aether. An object that is simply gone does not.
    if (object === undefined || isMovedAway(object)) return;
    if (object.metadata.deletionTimestamp !== undefined && object.metadata.finalizers?.includes(finalizer) !== true) return;
    const ends: (() => void)[] = [];
    const wake = () => this.queue.add(key);
    this.#subscriptions.set(key, ends);
    const pass = new Pass(this.#context, this.informer, object, (watched) =>
      ends.push(this.#context.topics.subscribe(watched, wake)),
    );
    this.#active.add(key);
    try {
      const found = await this.#reconcile(pass).catch((error: unknown) => {
        if (error instanceof Interruption) return error.outcome;
        return outcomeOfRefusal(error) ?? Promise.reject(error);
      });
      if (found !== undefined) await this.#report(pass, found);
      return found?.again;
    } finally {
      this.#active.delete(key);
      if (this.informer.get(object.metadata)?.metadata.resourceVersion !== pass.object.metadata.resourceVersion) wake();
    }
  }

  async #report(pass: Pass<T>, found: Outcome): Promise<void> {
    const { reason, status } = readyOf(pass.object) ?? {};
    if (!(await pass.writeStatus(nextStatus(pass.object, found, this.#isPausable)))) return;
    if (found.state === "paused" || reason === found.reason) return;
    const isSetback = found.again === "retry" || status === "True" || ["StartRefused", "Unschedulable"].includes(found.reason);
    const isWarning = found.state !== "ready" && (found.state !== "working" || isSetback);
    const isPlanned = ["Deleting", "Starting", "Stopping", "Stopped"].includes(found.reason);
    this.#context.recorder.record(pass.object, isWarning && !isPlanned ? "Warning" : "Normal", found.reason, found.message);
  }
}

/** One reconciliation of one object. Each write demands that the object is still the one that was read. */
export class Pass<T extends Reconciled> {
  /** With this pass's writes. */
  object: T;
  readonly context: Context;
  /** Wakes the object at the next publication. Call it before reading what the topic is about. */
  readonly watch: (topic: string) => void;
  readonly #informer: Informer<T>;

  constructor(context: Context, informer: Informer<T>, object: T, watch: (topic: string) => void) {
    this.context = context;
    this.#informer = informer;
    this.object = object;
    this.watch = watch;
  }

  get isDeleted(): boolean {
    return this.object.metadata.deletionTimestamp !== undefined;
  }

  get hasFinalizer(): boolean {
    return hasFinalizer(this.object);
  }

  /** With the credentials of the object's namespace. Ends the pass unless Aether answers, and is the cluster that has its machine. */
  connect(): Aether {
    const { metadata, status } = this.object;
    const { namespace = "", annotations } = metadata;
    this.watch(topic.credentials(namespace));
    const aether = this.context.credentials.open(namespace);
    const { clusterId } = aether.access();
    const known = annotations?.[clusterIdKey] ?? status?.clusterId ?? clusterId;
    if (known === clusterId) return aether;
    // Going on would make a second machine, or take the first for deleted.
    const annotate = `kubectl -n ${namespace} annotate ${this.#informer.resource.plural} --all --overwrite ${clusterIdKey}=${clusterId}`;
    const next = `put those of ${known} back, or if this one was restored from it: ${annotate}`;
    throw new Interruption(stalled("CredentialsChanged", `the namespace's credentials are of another Aether cluster; ${next}`));
  }

  /** Another object of the namespace, whose changes wake this one. */
  read<O extends KubeObject>(informer: Informer<O>, name: string | undefined): O | undefined {
    if (name === undefined) return undefined;
    const ref = { namespace: this.object.metadata.namespace, name };
    this.watch(topic.object(informer.resource, ref));
    return informer.get(ref);
  }

  /**
   * Before anything is destroyed: ends the pass if the server has another object than the informer, whose change then wakes it. An object
   * that only goes with its CRD is let go: whoever uninstalls the operator has not asked for the end of every machine and its disks.
   */
  async confirm(): Promise<void> {
    const { kube, recorder } = this.context;
    const { resource } = this.#informer;
    const { metadata } = this.object;
    const stored = await kube.get(resource, metadata);
    if (stored?.metadata.resourceVersion !== metadata.resourceVersion) throw new Interruption();
    if (!(await kube.isTerminating(resource))) return;
    recorder.record(this.object, "Warning", "MachineLeft", "its CRD is being deleted, so what it has in Aether stays");
    await this.removeFinalizer();
    throw new Interruption();
  }

  /** Before anything is made in Aether. False if it has it already. */
  async addFinalizer(): Promise<boolean> {
    const { finalizers = [] } = this.object.metadata;
    if (finalizers.includes(finalizer)) return false;
    await this.patch({ metadata: { finalizers: [...finalizers, finalizer] } });
    return true;
  }

  async removeFinalizer(): Promise<undefined> {
    await this.patch({ metadata: { finalizers: this.object.metadata.finalizers?.filter((each) => each !== finalizer) } });
  }

  async patch(patch: { readonly metadata?: object; readonly spec?: object }): Promise<void> {
    const { metadata } = this.object;
    const guarded = { ...patch, metadata: { ...patch.metadata, resourceVersion: metadata.resourceVersion } };
    await this.#take(this.context.kube.patch<T>(this.#informer.resource, metadata, guarded));
  }

  /** False if it has this status already. */
  async writeStatus(next: object): Promise<boolean> {
    const status: unknown = JSON.parse(JSON.stringify(next));
    if (isSameJson(status, this.object.status)) return false;
    await this.#take(this.context.kube.update<T>(this.#informer.resource, { ...(this.object as Reconciled), status }, "status"));
    return true;
  }

  async #take(writing: Promise<T>): Promise<void> {
    const written = await writing.catch((error: unknown) =>
      Promise.reject(hasStatus(error, 404) ? new Interruption() : (error as Error)),
    );
    this.object = this.#informer.remember(written, this.object);
    this.context.topics.publish(topic.object(this.#informer.resource, written.metadata));
  }
}
