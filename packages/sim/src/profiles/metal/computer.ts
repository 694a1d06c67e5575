/** A computer with two disks and the image on a stick. It runs the fake installer, or the product's agent. */
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import type { Plan } from "@aether/core/internal/metal/install-protocol/objects";
import { secretHash } from "@aether/node/internal/agent/link/keys";
import { runInstaller, type FakeBox } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { bootFakeSystem } from "@aether/node/internal/metal/installs/testing/fake-system";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import type { MachinesPlan } from "../../plan/metal.ts";
import { addressOf } from "../../world/names.ts";
import type { Stream } from "../../world/stream.ts";
import { Process } from "../../world/world.ts";
import type { Wires } from "./wires.ts";

/** What the computers, the operator and the checks of a run with machines share. */
export interface Lab {
  readonly scene: Scene;
  readonly plan: MachinesPlan;
  readonly wires: Wires;
  /** The secret of the newest boot image's token, and how many machines it may enroll. */
  token: string;
  uses: number;
  /** Called when an installer presents its install token. */
  readonly onToken: (computer: Computer, token: string) => void;
  /** Just before the first byte is written. */
  readonly onWipe: (computer: Computer, plan: Plan) => void;
}

/** The digest that a computer has when an injected fault has given it another system than the planned one. */
const wrongSystem = "sha256:other";

export class Computer {
  readonly label: string;
  readonly box: FakeBox;
  /** Its root disk holds what somebody else has put there. */
  hasStrangersData: boolean;
  /** The plans whose right system it has booted. */
  readonly booted = new Set<string>();
  runs: "installer" | "system" | null = null;
  isScrapped = false;
  readonly #lab: Lab;
  readonly #draw: Stream;
  #process: Process;
  #boots = 0;

  constructor(lab: Lab, facts: MachineInventory) {
    this.label = `pc${lab.scene.count("computers")}`;
    this.#lab = lab;
    this.box = { facts };
    this.#process = new Process(this.label);
    this.#draw = lab.scene.cluster.stream(`machines/${this.label}`);
    this.hasStrangersData = facts.disks[0]?.content.state === "data";
  }

  powerOff(why: string): void {
    this.#lab.scene.cluster.world.record(this.label, why);
    this.#process.die();
    this.#process = new Process(this.label);
    this.runs = null;
  }

  /**
   * Cuts the power, and boots some seconds later. Without `from` it boots its disk, but during the faults sometimes the stick. A computer
   * without a system always boots the stick.
   */
  reboot(why: string, from?: "installer" | "system", longerMs = 0): void {
    this.powerOff(why);
    if (this.isScrapped) return;
    this.#after(longerMs + this.#draw.between(1_000, 8_000), () => {
      const boot = `${this.label}-${++this.#boots}`;
      const wanted = from ?? (this.#lab.scene.hasFaults && this.#draw.chance(0.4) ? "installer" : "system");
      this.runs = this.box.system === undefined ? "installer" : wanted;
      if (this.runs === "system") this.#runSystem(boot);
      else this.#runInstaller(boot).catch((error: unknown) => this.#lab.scene.cluster.failed(error));
    });
  }

  #after(ms: number, f: () => void): () => void {
    return this.#lab.scene.cluster.world.after(ms, this.#process, "computer", f);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resume) => void this.#after(ms, resume));
  }

  async #runInstaller(boot: string): Promise<void> {
    const { scene, plan: odds, wires, token } = this.#lab;
    const call = wires.callFor(this.#process, secretHash(`key of ${boot}`));
    const ended = await runInstaller(this.box, {
      call: async (name, request) => {
        if (name === "receipt") await this.#beforeReceipt();
        if (name === "begin" && "token" in request) scene.cluster.observe(() => this.#lab.onToken(this, request.token));
        if (name !== "begin" || !this.#drawFault(odds.stepErrors / 2, "wrongTokens")) return call(name, request);
        const answer = await call(name, { ...request, token: "0" });
        hold("rejected" in answer, "a wrong install token begins nothing", () => this.label);
        return answer;
      },
      token,
      boot,
      pause: () => this.#sleep(1_000),
      makeRequest: async () => {
        const key = secretHash(`agent ${scene.count("agentKeys")}`);
        return { key, request: key };
      },
      work: async (step, plan) => {
        await this.#sleep(this.#draw.around(1_000));
        if (this.#drawFault(odds.stepCuts, "cutsInSteps")) await this.#cut(`loses power at ${step}`);
        if (this.#drawFault(odds.stepErrors, "stepErrors")) return "the disk reports an error";
        if (step !== "wipe") return undefined;
        scene.cluster.observe(() => this.#lab.onWipe(this, plan));
        this.hasStrangersData = false;
        return undefined;
      },
    });
    if ("rejected" in ended) await this.#sleep(10_000);
    this.reboot("rejected" in ended ? `is refused: ${ended.message}` : "boots its disk", "system");
  }

  async #beforeReceipt(): Promise<void> {
    const { box } = this;
    if (box.system !== undefined && this.#drawFault(this.#lab.plan.stepErrors / 2, "wrongSystems"))
      box.system = { ...box.system, file: { ...box.system.file, system: wrongSystem } };
    if (this.#drawFault(2 * this.#lab.plan.stepCuts, "lostReceipts")) await this.#cut("loses power before its receipt");
  }

  /** Reboots the computer. The promise never resolves, so the installer that awaits it goes no further. */
  #cut(why: string): Promise<void> {
    this.reboot(why);
    return Promise.withResolvers<void>().promise;
  }

  /** Draws whether this fault happens now, and counts it if so. */
  #drawFault(odds: number, fault: string): boolean {
    return this.#lab.scene.hasFaults && this.#draw.chance(odds) && this.#lab.scene.count(fault) > 0;
  }

  #runSystem(boot: string): void {
    const { scene, wires } = this.#lab;
    const file = this.box.system?.file;
    if (file !== undefined && file.system !== wrongSystem) this.booted.add(file.plan);
    const { world, nodes } = scene.cluster;
    const process = this.#process;
    const addresses = nodes.map(({ name }) => agentAddressOf(addressOf(name)));
    const obey = (): void => void this.#after(this.#draw.around(2_000), () => this.reboot("obeys its order", "installer"));
    bootFakeSystem(this.box, addresses, obey, {
      boot,
      clock: { now: () => world.now, after: (ms, f) => world.after(ms, process, "timer", f) },
      random: () => this.#draw.next(),
      dial: (address, { certificate }, events) => wires.dial(process, address, certificate, events),
    });
  }
}
