/** A host with a bond. Its kernel and its files are models; the steps of its agent and the trial's process are the product's. */
import { bondFault, bondFlipKind, type FlipMode, type FlipOrder } from "@aether/core/internal/sites/bond-flip/protocol";
import { factsInView } from "@aether/core/internal/sites/facts/protocol";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { Executor } from "@aether/node/internal/agent/maintenance/operation/executor";
import type { AgentClock, Work } from "@aether/node/internal/agent/ports";
import { isUnclosed, type FlipCommand, type FlipNote } from "@aether/node/internal/agent/sites/bond-flip/note";
import { FlipSteps, type FlipPorts } from "@aether/node/internal/agent/sites/bond-flip/steps";
import { Trial, type TrialPorts } from "@aether/node/internal/agent/sites/bond-flip/trial";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Link } from "./link.ts";

export interface EndParts {
  readonly scene: Scene;
  readonly link: Link;
  /** Called when the agent has checked its host, and is about to write its first note. */
  readonly onArm: (end: End) => void;
  /** Each is called after the change. */
  readonly onNote: (end: End) => void;
  readonly onMode: (end: End) => void;
  readonly onFile: (end: End) => void;
}

interface TrialProcess {
  onText?: (text: string) => void;
  onRefused?: () => void;
}

const factsEveryMs = 5_000;

export class End {
  readonly simHost: SimHost;
  mode: FlipMode = "active-backup";
  primary: string | null = "eth1";
  /** "MODE PRIMARY", from which a boot makes the bond. Null: as it was installed. */
  file: string | null = null;
  note: FlipNote | null = null;
  /** It lives until this names another. */
  trial: TrialProcess | null = null;
  readonly #parts: EndParts;
  readonly #draw: Stream;
  #command: { readonly operation: string; readonly command: FlipCommand } | null = null;
  #cutOffIn = "";
  #downUntil = 0;
  #boot = "";

  constructor(simHost: SimHost, parts: EndParts) {
    this.simHost = simHost;
    this.#parts = parts;
    this.#draw = parts.scene.cluster.stream(`flips/end ${simHost.label}`);
    simHost.system = { canDial: true, boots: () => this.#boots() };
    this.#boots();
  }

  get isUp(): boolean {
    return this.simHost.isOn && this.#parts.scene.cluster.world.now >= this.#downUntil;
  }

  get bootMode(): FlipMode {
    return (this.file?.split(" ")[0] ?? "active-backup") as FlipMode;
  }

  /** For one process of the agent. */
  wrap(inner: Work, host: WorkHost): Work {
    const { simHost } = this;
    const signal = new AbortController().signal;
    const kind = {
      open: async () => new FlipSteps(this.#stepPorts(host, signal)),
      hasUnfinished: async () => isUnclosed(this.note),
    };
    const work = new Executor(inner, simHost.disk.view ?? emptyView, { ...host, signal, kinds: { [bondFlipKind]: kind } });
    const read = () => ({ bonds: [this.#parts.link.bondOf(this)], drbd: this.#parts.link.drbd, tools: [] });
    let facts: ReturnType<typeof read> = read();
    let contact: number | undefined = undefined;
    const poll = (): void => {
      facts = read();
      host.onChange();
      host.clock.after(factsEveryMs, poll);
    };
    host.clock.after(this.#draw.between(0, factsEveryMs), poll);
    return {
      obey(orders) {
        contact = factsInView.get(orders.view, simHost.name)?.contact;
        work.obey(orders);
      },
      observe() {
        const seen = work.observe();
        const own = contact !== undefined && { [factsInView.key(simHost.name)]: { contact, facts } };
        return { ...seen, hasFacts: true, states: { ...seen.states, ...own } };
      },
    };
  }

  #boots(): true {
    if (this.#boot === this.simHost.boot) return true;
    this.#boot = this.simHost.boot;
    this.simHost.kernel.onDeath(() => {
      this.trial = null;
      this.mode = this.bootMode;
      this.primary = this.file?.split(" ")[1] ?? "eth1";
    });
    return true;
  }

  #stepPorts(host: WorkHost, signal: AbortSignal): FlipPorts {
    return {
      ...host,
      signal,
      readNote: async () => this.note,
      saveNote: (note) => {
        this.#parts.onArm(this);
        return host.write(() => this.#setNote(note));
      },
      syncNote: async () => undefined,
      command: (operation, command) => host.write(() => (this.#command = { operation, command })),
      markCutOff: (operation) => host.write(() => (this.#cutOffIn = operation)),
      sessionFault: () => (this.simHost.agent?.session.member === null ? this.simHost.agent.session.fault : null),
      heardAt: () => this.simHost.agent?.contact.heardAt ?? 0,
      startTrial: async () => this.#startTrial(),
      killTrial: async () => void (this.trial = null),
      inspect: async (order) => this.#inspect(order),
      readDrbd: async () => this.#parts.link.drbd,
    };
  }

  #inspect({ from, to, ports, primary }: FlipOrder): Awaited<ReturnType<FlipPorts["inspect"]>> {
    const { link } = this.#parts;
    const fault = bondFault(link.bondOf(this), from, ports);
    if (fault !== null || this.bootMode !== from) throw new Error(`bond0 ${fault ?? "would boot in another mode"}`);
    return {
      oldPrimary: link.bondOf(this).active,
      files: [{ path: "bond0", before: this.file, after: `${to} ${primary}` }],
      routes: [],
      facts: { addresses: [`10.77.0.${link.ends.indexOf(this) + 1}/24`], manager: "systemd-networkd", files: ["bond0"] },
    };
  }

  #setNote(note: FlipNote): void {
    this.note = note;
    this.#parts.onNote(this);
  }

  #startTrial(): void {
    if (this.trial !== null) return;
    const { simHost } = this;
    const process = (this.trial = {});
    const clock: AgentClock = {
      now: simHost.now,
      after(ms, f) {
        let isSet = true;
        // A span that is lost in the rounding of the host's clock would never pass.
        simHost.at(simHost.now() + Math.max(ms, 0.001), () => isSet && isAlive() && f());
        return () => void (isSet = false);
      },
    };
    const isAlive = (): boolean => this.trial === process;
    const run = async (): Promise<void> => {
      if (isUnclosed(this.note)) await new Trial(this.note, this.#trialPorts(process, clock, this.note.operation)).run();
      if (isAlive()) this.trial = null;
    };
    clock.after(this.#draw.around(200), () => void run().catch((error: unknown) => this.#parts.scene.cluster.failed(error)));
  }

  #trialPorts(process: TrialProcess, clock: AgentClock, operation: string): TrialPorts {
    const { simHost } = this;
    const { link, scene } = this.#parts;
    const sleep = (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve));
    const record = (event: string, fields: object): void => simHost.record(`${event} ${Object.values(fields).join(" ")}`);
    const write = async (change: () => void): Promise<void> => {
      await sleep(this.#draw.around(simHost.diskFault === "slow" ? 2_000 : 10));
      if (simHost.diskFault === "full") throw new Error("ENOSPC");
      change();
      await sleep(this.#draw.around(10));
    };
    return {
      clock,
      boot: simHost.boot,
      log: { info: record, warn: record },
      socket: {
        send: (text) => this.#send(text),
        listen: (onText, onRefused) => void Object.assign(process, { onText, onRefused }),
      },
      readNote: async () => this.note,
      saveNote: (note) => write(() => this.#setNote(note)),
      command: () => (this.#command?.operation === operation ? this.#command.command : null),
      isCutOff: () => this.#cutOffIn === operation,
      readBond: async () => link.bondOf(this),
      readRoutes: async () => [],
      addRoutes: async () => undefined,
      prepare: async (mode, primary) => async () => {
        const { flaw } = link;
        const ms = this.#draw.between(20, 200);
        this.#downUntil = scene.cluster.world.now + ms;
        if (flaw?.kind !== "neverFlips" || flaw.end !== this || flaw.mode !== mode) {
          this.mode = mode;
          this.primary = primary;
        }
        this.#parts.onMode(this);
        await sleep(ms);
      },
      writeFile: async (_path, text) => {
        if (text === this.file) return;
        await write(() => {
          this.file = text;
          this.#parts.onFile(this);
        });
      },
    };
  }

  #send(text: string): void {
    const { link } = this.#parts;
    const peer = link.peerOf(this);
    link.carry(() => {
      if (peer === undefined || peer.simHost.kernel.paused) return;
      if (peer.trial?.onText !== undefined) peer.trial.onText(text);
      else link.carry(() => this.trial?.onRefused?.());
    });
  }
}
