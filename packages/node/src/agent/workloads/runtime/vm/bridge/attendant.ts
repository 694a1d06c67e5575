/** Attends to one bridged machine while it runs: its DHCP, its address, and its port's rules. */
import type { Socket } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { FoundAddress, Nic } from "@aether/core/internal/workloads/network/nic";
import type { AgentPorts } from "../../../../ports.ts";
import type { Task } from "../../runtime.ts";
import { failureMessage } from "../../tool.ts";
import { askGuestAgent, readGuestPorts } from "../qmp.ts";
import { answerDhcp, parseDhcp } from "./dhcp.ts";
import { AddressFinder } from "./finder.ts";
import { openFrames } from "./frames.ts";
import { portOf } from "./port.ts";
import { applyRules, listMissingRules, type Port } from "./rules.ts";

export interface AttendantPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly runFolder: string;
  /** As the view has it now. */
  readonly nic: () => Nic;
  /** `findAddress` gives another answer. */
  readonly onChange: () => void;
}

/** The guest agent is asked at each check while no address is known in a machine's first minutes, and else at this interval. */
const ask = { everyMs: 30_000, eagerForMs: 300_000, timeoutMs: 3_000 };

export class Attendant {
  readonly #ports: AttendantPorts;
  readonly #task: Task;
  readonly #finder: AddressFinder;
  readonly #since: number;
  #askedAt: number;
  #reported: FoundAddress | undefined;
  #socket: Socket | undefined;
  /** The port whose rules the kernel has. */
  #applied: Port | undefined;
  #fault: string | null = null;
  #work = Promise.resolve();
  #isClosed = false;

  /** Repeats what has failed, ends leases, and asks guest agents. */
  static async check(all: readonly Attendant[]): Promise<void> {
    const missing = await listMissingRules(all.map((each) => each.#port));
    for (const each of all) {
      if (missing.some(({ tap }) => tap === each.#port.tap)) each.#applied = undefined;
      each.sync();
    }
    await Promise.allSettled(all.map((each) => each.#askGuest()));
    for (const each of all) each.#report();
  }

  constructor(ports: AttendantPorts, task: Task) {
    this.#ports = ports;
    this.#task = task;
    this.#since = this.#askedAt = ports.clock.now();
    this.#finder = new AddressFinder(this.#port.nic, this.#port.isConfined, this.#since);
    this.#reported = this.findAddress();
  }

  findAddress(): FoundAddress | undefined {
    return this.#finder.findAddress(this.#ports.clock.now());
  }

  sync(): void {
    this.#work = this.#work.then(async () => {
      const why = this.#isClosed ? null : await failureMessage(this.#attend());
      const { log } = this.#ports;
      if (why !== null && why !== this.#fault && !this.#isClosed) log.warn("task-stuck", { task: this.#task.id, why });
      if (why === null && this.#fault !== null) log.info("task-unstuck", { task: this.#task.id });
      this.#fault = why;
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  get #port(): Port {
    return portOf(this.#task, this.#ports.nic());
  }

  async #attend(): Promise<void> {
    const port = this.#port;
    if (!isDeepStrictEqual(this.#applied, port)) await applyRules(port);
    this.#applied = port;
    if (this.#socket?.destroyed === false) return;
    this.#socket = await openFrames(this.#ports.runFolder, port.dhcpTap, (frame) => this.#takeFrame(frame));
    if (this.#isClosed) this.#socket.destroy();
  }

  #takeFrame(frame: Buffer): Buffer | null {
    const message = parseDhcp(frame);
    const nic = this.#ports.nic();
    const { workload, slot } = this.#task;
    if (message === null) return null;
    if (nic.address !== undefined) return answerDhcp(message, nic, `${workload}-${slot}`.replaceAll(".", "-").slice(0, 63));
    this.#finder.snoop(message, this.#ports.clock.now());
    this.#report();
    return null;
  }

  #report(): void {
    const found = this.findAddress();
    if (isDeepStrictEqual(found, this.#reported)) return;
    this.#reported = found;
    this.#ports.onChange();
  }

  async #askGuest(): Promise<void> {
    const { runFolder } = this.#ports;
    const { address, found } = this.#ports.nic();
    const now = this.#ports.clock.now();
    const isEager = now < this.#since + ask.eagerForMs && (address ?? found) === undefined;
    if (!isEager && now < this.#askedAt + ask.everyMs) return;
    this.#askedAt = now;
    const signal = AbortSignal.timeout(ask.timeoutMs);
    // A question to a guest without an agent would hold the socket, which commands need too, until its time is up.
    if ((await readGuestPorts(runFolder, signal)).hasGuestAgent)
      this.#finder.takeInterfaces(await askGuestAgent(runFolder, "guest-network-get-interfaces", {}, signal));
  }
}
