/** The machines of a run: puts computers, faults, operator and rules together, and leads through the checks at the end. */
import { tableSignature } from "@aether/core/internal/metal/hardware/facts";
import type { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import { aDisk, anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import { FailMachine, ForgetMachine, RetireMachine } from "@aether/core/internal/metal/machine/commands";
import type { MachineEvent } from "@aether/core/internal/metal/machine/events";
import type { MachineShown } from "@aether/core/internal/metal/machine/shapes";
import { showMachine } from "@aether/core/internal/metal/machine/show";
import { machines } from "@aether/core/internal/metal/machine/state";
import type { Hubs } from "../cluster/agents/hubs.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { AgentsPlan } from "../../plan/agents.ts";
import type { MachinesPlan } from "../../plan/metal.ts";
import { every } from "../../world/every.ts";
import { isInstalled } from "../../world/names.ts";
import { Computer, type Lab } from "./computer.ts";
import { declare, follow, operate } from "./operator.ts";
import { MachineRules } from "./rules.ts";
import { Wires } from "./wires.ts";

const minute = 60_000;
const dataOf = (owner: string) => ({ state: "data", table: "gpt", signatures: [tableSignature(owner)] }) as const;

export class Machines {
  readonly #lab: Lab;
  readonly #computers: Computer[] = [];
  readonly #rules: MachineRules;

  /** Call it before the first member starts. `hubs` is given when the run also has hosts, so that both use the same hubs. */
  constructor(cluster: Cluster, agents: AgentsPlan, plan: MachinesPlan, hubs?: Hubs) {
    const scene = new Scene(cluster, agents);
    const rules = (this.#rules = new MachineRules(plan, this.#computers));
    this.#lab = {
      scene,
      plan,
      wires: new Wires(scene, plan.callFaults, hubs),
      token: "first image",
      uses: plan.uses,
      onToken: (...shown) => rules.shows(...shown),
      onWipe: (computer, wiped) => {
        rules.wipes(computer, wiped);
        this.#maySwapForClone(computer);
      },
    };
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#lab.scene.counts;
  }

  start(): void {
    const { scene, plan } = this.#lab;
    const { cluster } = scene;
    const draw = cluster.stream("machines/computers");
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      const ours = events.filter(({ type, id }) => !type.startsWith("Agent") || isInstalled(id));
      this.#committed(ours as readonly MachineEvent[], index);
    };
    const prepare = (): void => void (declare(this.#lab) || cluster.world.after(500, null, "declare", prepare));
    prepare();
    for (let n = 1; n <= plan.computers; n++)
      this.#add(draw.chance(0.25) ? withRootDisk(anInventory(n), { content: dataOf(`owner ${n}`) }) : anInventory(n));
    operate(this.#lab);
    this.#injectFaults();
  }

  /** `must` lets time pass until the list is empty. */
  async conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const { cluster } = this.#lab.scene;
    await must("every machine is active, or says what it waits for", () =>
      this.#shown().flatMap(({ name, phase, waits }) =>
        phase === "active" || phase === "retired" || waits !== null ? [] : [`${name} is ${phase}`],
      ),
    );
    const originals = this.#computers.slice(0, this.#lab.plan.computers);
    for (const duplicate of this.#computers.slice(originals.length)) {
      duplicate.isScrapped = true;
      duplicate.powerOff("is scrapped");
    }
    this.#lab.token = "second image";
    this.#lab.uses = 100;
    // What a scrapped computer had begun ends only by its deadline of 30 minutes, so the clocks are set past that now and then.
    const isTimeToJump = every(100_000, cluster.world, () => true);
    await must("an operator who follows the hints gets every computer active", () => {
      if (!declare(this.#lab)) return ["there is no image"];
      const wrong = this.#heal(originals);
      if (wrong.length > 0 && isTimeToJump()) this.#jump(31 * minute);
      return wrong;
    });
  }

  /**
   * Acts once as the operator: removes the machines of scrapped duplicates, and follows the cluster's hints for the others. Returns the
   * original computers that are not active yet, in words.
   */
  #heal(originals: readonly Computer[]): readonly string[] {
    const { cluster } = this.#lab.scene;
    const shown = this.#shown();
    const isOf = ({ box }: Computer, { identity }: MachineShown): boolean => identity.macs[0] === box.facts.identity.macs[0];
    const reason = "it is scrapped";
    for (const { name, phase } of shown.filter((each) => !originals.some((computer) => isOf(computer, each))))
      cluster.order(
        phase === "installing" || phase === "rescue"
          ? FailMachine.of(name, { reason })
          : RetireMachine.of(name, { keepDisks: true, force: true, reason }),
      );
    return originals.flatMap((computer) => {
      const machine = shown.find((each) => isOf(computer, each));
      const isRunning = computer.runs === "system" && computer.box.system?.file.plan === machine?.system?.plan;
      if (machine?.phase === "active" && machine.link === "reachable" && machine.waits === null && isRunning) return [];
      if (machine === undefined && computer.runs === "system") computer.reboot("is booted from the stick", "installer");
      if (machine?.phase === "retired") cluster.order(ForgetMachine.of(machine.name, {}));
      else if (machine !== undefined) follow(this.#lab, machine, computer);
      return [`${computer.label} runs the ${computer.runs}, is ${machine?.phase} and waits for ${machine?.waits?.for}`];
    });
  }

  #shown(): readonly MachineShown[] {
    const { rows, cluster } = this.#lab.scene;
    const now = cluster.history.entries.at(-1)?.context.at ?? 0;
    return [...rows.all(machines)].toSorted((a, b) => (a.id < b.id ? -1 : 1)).map((stored) => showMachine(rows, stored, now));
  }

  #add(facts: MachineInventory): void {
    const computer = new Computer(this.#lab, facts);
    this.#computers.push(computer);
    computer.reboot("is switched on");
  }

  /** Sometimes a computer loses power just after its first write, and a clone with data boots long before it is back. */
  #maySwapForClone(computer: Computer): void {
    const { scene, plan } = this.#lab;
    if (!scene.hasFaults || !scene.cluster.stream("machines/swaps").chance(Math.min(0.3, 5 * plan.duplicatesPerS))) return;
    const content = dataOf(`swapped ${scene.count("clonesInPlace")}`);
    scene.cluster.world.after(1, null, "swap", () => {
      if (!scene.hasFaults) return;
      computer.reboot("is swapped for its clone", undefined, 20_000);
      this.#add(withRootDisk(computer.box.facts, { content }));
    });
  }

  #jump(ms: number): void {
    const { cluster } = this.#lab.scene;
    cluster.world.record("world", `all members' clocks are set ${ms / minute} minutes ahead`);
    cluster.stepAllClocks(ms);
  }

  #injectFaults(): void {
    const { scene, plan } = this.#lab;
    const draw = scene.cluster.stream("machines/faults");
    const inject = (name: string, perS: number, fault: (computer: Computer, n: number) => void): void =>
      scene.repeat(name, perS, () => fault(draw.pick(this.#computers), scene.count(name)));
    inject("powerCuts", plan.powerCutsPerS, (computer) => computer.reboot("loses power"));
    inject("timeJumps", plan.timeJumpsPerS, () => this.#jump(draw.pick([3, 31, 31, 125, 1_500]) * minute));
    // A further computer that can be mistaken for an existing one: it has the same identity but for its MACs or its disks, or even the same
    // disks.
    inject("duplicates", plan.duplicatesPerS, ({ box: { facts } }, n) => {
      const other = anInventory(100 + n);
      const sameUuid = { ...other, identity: { ...facts.identity, macs: other.identity.macs } };
      this.#add(
        draw.pick([
          sameUuid,
          { ...facts, disks: other.disks },
          withRootDisk(facts, { content: n % 2 === 1 ? dataOf(`clone ${n}`) : aDisk().content }),
        ]),
      );
    });
    inject("parts", plan.partsPerS, (computer, n) => {
      const { box } = computer;
      if (draw.chance(0.5)) box.facts = { ...box.facts, memoryBytes: box.facts.memoryBytes + 2 ** 30 };
      else {
        box.system = undefined;
        box.facts = withRootDisk(box.facts, { serial: `USED-${n}`, content: dataOf(`part ${n}`) });
        computer.hasStrangersData = true;
      }
      computer.reboot("gets another part");
    });
  }

  #committed(events: readonly MachineEvent[], index: number): void {
    const { scene, plan } = this.#lab;
    const { cluster } = scene;
    const context = cluster.history.entries.at(-1)?.context;
    for (const event of events.filter(({ type }) => /^(?:Machine|Install|Wipe|Agent|ImageToken)/.test(type))) {
      const detail = event.type === "MachineFailed" ? `.${event.reason}` : "";
      scene.count(event.type + detail);
      if (!event.type.endsWith("Reported")) cluster.world.record("log", `${index} ${event.type}${detail} ${event.id}`);
      if (context !== undefined) cluster.observe(() => this.#rules.committed(event, context));
    }
    const draw = cluster.stream("machines/leaders");
    // Sometimes the leader is killed right after an installation has reached a new stage.
    const reachesStage = events.some(({ type }) => /Begun$|Certified$|Installed$/.test(type));
    if (scene.plan.calm || !reachesStage || !draw.chance(plan.leaderFaults)) return;
    cluster.world.after(draw.around(10), null, "installation", () => {
      const node = cluster.leader()?.node;
      if (scene.hasFaults && node?.process?.alive === true && !node.process.paused && scene.count("leadersKilled") > 0)
        node.crash("is killed in an installation");
    });
  }
}

const withRootDisk = (facts: MachineInventory, change: Partial<MachineInventory["disks"][number]>): MachineInventory => ({
  ...facts,
  disks: facts.disks.map((disk, at) => (at === 0 ? { ...disk, ...change } : disk)),
});
