/** Simulated fence devices ("switches"), which cut the power of hosts and members. Each session with one has at most one of these faults. */
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import type { PowerReading, FenceDevice } from "@aether/node/internal/fencing/devices/fence-device";
import type { SimHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { SimNode } from "../../cluster/node.ts";
import type { FencesPlan } from "../../plan/fencing.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Stream } from "../../world/stream.ts";
import type { Process } from "../../world/world.ts";

const faults = ["unreachable", "flaky", "lagging", "ignored", "late", "falseOff"] as const;

/** What is plugged into a switch. */
interface Load {
  isOn(): boolean;
  cut(): void;
}

export const bmcOf = ({ label }: Pick<SimHost, "label">) =>
  ({ type: "redfish", url: `https://${label}.invalid`, user: "aether", password: "${secrets:bmc}" }) as const;

export class FenceDevices {
  readonly #scene: Scene;
  readonly #plan: FencesPlan;
  readonly #machines: readonly Machine[];
  readonly #draw: Stream;
  readonly #sessions = new Set<{ readonly node: string; readonly process: Process }>();

  constructor(scene: Scene, plan: FencesPlan, machines: readonly Machine[]) {
    this.#scene = scene;
    this.#plan = plan;
    this.#machines = machines;
    this.#draw = scene.cluster.stream("fences/switches");
  }

  /** The nodes for which a living process has a session. */
  get inUse(): readonly string[] {
    return [...this.#sessions].flatMap(({ node, process }) => (process.alive ? node : []));
  }

  /** `onOrder` sees each order as it leaves the member. */
  async open(process: Process, node: string, level: PowerFenceLevel, onOrder: () => void): Promise<FenceDevice> {
    const scene = this.#scene;
    const draw = this.#draw;
    const load = this.#loadOf(node, level);
    const session = { node, process };
    const wait = (ms = draw.around(100)) =>
      new Promise<void>((resume) => scene.cluster.world.after(ms, process, "switch", resume));
    const drawn = scene.hasFaults && draw.chance(this.#plan.switchFaults) ? draw.pick(faults) : "sound";
    // A false reading can deceive only where a machine with power is silent.
    const hangs = this.#machines.some(
      ({ simHost }) => simHost.name === node && simHost.isOn && simHost.process?.paused !== false,
    );
    const fault = hangs && scene.hasFaults && this.#plan.switchFaults > 0 && draw.chance(0.4) ? "falseOff" : drawn;
    scene.count(`switch.${fault}`);
    const timeOut = (): Promise<never> => wait(5_000).then(() => Promise.reject(new Error("the switch does not answer")));
    if (load === undefined || fault === "unreachable") return timeOut();
    let readings = 0;
    let isOrdered = false;
    const falseReading = fault === "falseOff" ? 1 + draw.below(2) : 0;
    const readPower = (): PowerReading["power"] => {
      if (readings === falseReading || !load.isOn()) return "off";
      return isOrdered && fault === "lagging" ? "changing" : "on";
    };
    this.#sessions.add(session);
    return {
      read: async (): Promise<PowerReading> => {
        if (fault === "flaky" && draw.chance(0.3)) return timeOut();
        await wait();
        readings += 1;
        const power = readPower();
        await wait();
        return { power, evidence: `it reads ${power}` };
      },
      set: async () => {
        onOrder();
        isOrdered = true;
        if (fault === "late") scene.beforeEnd(draw.between(15_000, 60_000), () => load.cut());
        else if (fault === "lagging") scene.beforeEnd(draw.between(2_000, 25_000), () => load.cut());
        else if (fault === "sound" || fault === "flaky")
          scene.cluster.world.after(draw.around(100), null, "off", () => load.cut());
        await (fault === "flaky" ? timeOut() : wait());
      },
      close: async () => void this.#sessions.delete(session),
    };
  }

  #loadOf(node: string, level: PowerFenceLevel): Load | undefined {
    const member = this.#scene.cluster.nodes.find(({ name }) => name === node);
    if (member !== undefined) return { isOn: () => member.isOn, cut: () => this.#cutMember(member) };
    const simHost = this.#machines.find((one) => level.type === "redfish" && level.url === bmcOf(one.simHost).url)?.simHost;
    return simHost && { isOn: () => simHost.isOn, cut: () => this.#cutHostPower(simHost) };
  }

  #cutHostPower(simHost: SimHost): void {
    if (!simHost.isOn) return;
    const comesBack = this.#scene.hasFaults && this.#draw.chance(this.#plan.comebacks);
    this.#scene.count(comesBack ? "comebacks" : "powerOffs");
    simHost.record("is switched off");
    simHost.powerOff();
    if (this.#scene.hasFaults)
      simHost.at(comesBack ? this.#draw.between(0, 7_000) : this.#draw.between(10_000, 40_000), () => simHost.start());
  }

  /** After the faults all members must run. */
  #cutMember(member: SimNode): void {
    if (!this.#scene.hasFaults) return;
    this.#scene.count("memberPowerOffs");
    member.crash("is switched off");
    member.isOn = false;
    this.#scene.beforeEnd(this.#draw.between(2_000, 40_000), () => (member.isOn = true));
  }
}
