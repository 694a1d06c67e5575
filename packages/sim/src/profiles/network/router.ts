/**
 * One host's router. Its plan is the product's, made from the agent's view and the programs of the host. The kernel is a model: it keeps the
 * last plan that it took, also without an agent, and loses it with the power.
 */
import { hash } from "node:crypto";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import type { NetworkReport } from "@aether/core/internal/network/protocol/report";
import { networkNodesInView, type PublicKeys } from "@aether/core/internal/network/protocol/view-key";
import { planNetwork, type Attachment } from "@aether/node/internal/agent/network/plan";
import type { NetworkPlan } from "@aether/node/internal/agent/network/ports";
import type { View } from "@aether/node/internal/agent/ports";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import type { HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Machine } from "../workloads/machine.ts";

export interface Kernel {
  readonly plan: NetworkPlan;
  /** That the plan was made from. */
  readonly view: View;
  readonly keys: PublicKeys;
  readonly boot: string;
}

const applyMs = 30;

export class Router {
  readonly machine: Machine;
  readonly isBehindNat: boolean;
  /** While it is true, the kernel takes no plan. */
  #isFaulty = false;
  #kernel: Kernel | undefined;
  /** The order that it has last made keys for. They are on its disk. */
  #rotated = 0;
  /** Of the agent's latest process. */
  #update = (): void => undefined;
  readonly #onApplied: () => void;

  constructor(machine: Machine, isBehindNat: boolean, onApplied: () => void) {
    this.machine = machine;
    this.isBehindNat = isBehindNat;
    this.#onApplied = onApplied;
  }

  get name(): string {
    return this.machine.simHost.name;
  }

  get kernel(): Kernel | undefined {
    return this.#kernel?.boot === this.machine.simHost.boot ? this.#kernel : undefined;
  }

  /** Undefined unless its program runs. A guest that stands still neither sends nor receives. */
  taskOf(placement: string): Task | undefined {
    const { programs } = this.machine;
    return programs.latest.get(placement)?.isPaused === true ? undefined : programs.running.find(({ id }) => id === placement);
  }

  setFaulty(isFaulty: boolean): void {
    this.#isFaulty = isFaulty;
    this.#update();
  }

  /** Adds the router to the work of one process of the agent. */
  workOf(host: WorkHost, innerWorkOf: (host: WorkHost) => HostWork): HostWork {
    let view: View | undefined;
    let isDue = false;
    let report: NetworkReport | undefined;
    const update = (): void => {
      if (isDue) return;
      isDue = true;
      host.clock.after(applyMs, () => {
        isDue = false;
        const before = JSON.stringify(report);
        report = view && this.#apply(view);
        if (JSON.stringify(report) !== before) host.onChange();
      });
    };
    this.#update = update;
    const inner = innerWorkOf({ ...host, onChange: () => [update(), host.onChange()] });
    const obey: HostWork["work"]["obey"] = (orders) => {
      if (orders.view !== view) update();
      view = orders.view;
      inner.work.obey(orders);
    };
    const observe: HostWork["work"]["observe"] = () => {
      const seen = inner.work.observe();
      const states = Object.entries(seen.states).map(([thing, state]) => [thing, this.#withLink(thing, state)] as const);
      const isAsked = report !== undefined && view !== undefined && networkNodesInView.has(view, this.name);
      return {
        ...seen,
        states: { ...Object.fromEntries(states), ...(isAsked && { [networkNodesInView.key(this.name)]: report }) },
      };
    };
    return { ...inner, work: { obey, observe } };
  }

  #withLink(thing: string, state: unknown): unknown {
    const program = thing.startsWith("placement/")
      ? this.machine.programs.latest.get(thing.slice("placement/".length))
      : undefined;
    return program === undefined ? state : { ...(state as object), link: linkOf(program.task) };
  }

  #apply(view: View): NetworkReport | undefined {
    const settings = portPolicyInView.entries(view)[0]?.[1].network;
    const attachments = new Map(Array.from(this.machine.programs.latest, ([id, { task }]) => [id, attachmentOf(task)]));
    const plan = settings && planNetwork(view, settings, this.name, attachments);
    if (plan !== undefined && !this.#isFaulty) {
      this.#rotated = plan.own.view.rotation ?? this.#rotated;
      const { label, boot } = this.machine.simHost;
      const keyOf = (device: string): string => hash("sha256", `${label} ${device} ${this.#rotated}`, "base64");
      this.#kernel = { plan, view, keys: { direct: keyOf("direct"), relayed: keyOf("relayed") }, boot };
      this.#onApplied();
    }
    const { kernel } = this;
    if (kernel === undefined) return plan && { state: "unavailable", why: "nft has failed" };
    return {
      state: "ready",
      engine: "kernel",
      keys: kernel.keys,
      rotated: this.#rotated,
      endpoints: [],
      isBehindNat: this.isBehindNat,
      blocks: kernel.plan.own.view.blocks,
      ...(this.#isFaulty && { fault: "nft has failed" }),
      brokenPaths: [],
      refusals: [],
    };
  }
}

const linkOf = ({ template }: Task) => (template.kind === "vm" ? "tap" : "veth");

function attachmentOf(task: Task): Attachment {
  const { id, workload, host, template } = task;
  const numbers = lastingPorts(template.ports);
  const ports = Object.fromEntries(template.ports.map(({ name }, index) => [name, numbers[index] ?? 0]));
  return {
    placement: id,
    workload,
    link: linkOf(task),
    host,
    internet: true,
    declaredPorts: template.ports,
    ports,
    published: {},
  };
}
