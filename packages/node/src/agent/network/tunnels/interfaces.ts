/**
 * Makes wg0 and wg1, with the kernel's WireGuard or else with wireguard-go. An interface keeps its UDP socket in the namespace where it
 * was made: wg0 is made on the host and then moves, and wg1 is made in the router.
 */
import { hash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { waitUntil } from "@aether/system/internal/wait";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { exitsWithZero, failureMessage, runTool, tolerateIf } from "../../workloads/runtime/tool.ts";
import { Programs } from "../programs.ts";
import type { Device, KernelState } from "./ports.ts";

export type Engine = KernelState["engine"];

export const interfaceNames = { direct: "wg0", relayed: "wg1" } as const;
/** Each leaves room for the 80 bytes that the tunnel around it adds. */
const mtus = { direct: 1_420, relayed: 1_340 } as const;
const startMs = 10_000;
/** Where `wg` finds the control sockets of wireguard-go. */
const socketFolder = "/var/run/wireguard";
const noEngine = "the kernel has no WireGuard, and the package wireguard-go is not installed";

const ip = (...words: readonly string[]): Promise<string> => runTool("ip", words, { timeout: 20_000 });

export class TunnelInterface {
  readonly #device: Device;
  readonly #namespace: string;
  readonly #router: Programs;
  readonly #folder: ProxyFolder;
  /** Its name until it is in the router. The control socket of wireguard-go keeps it, so it is unique on the computer. */
  readonly #firstName: string;

  constructor(dataDir: string, namespace: string, device: Device) {
    this.#device = device;
    this.#namespace = namespace;
    this.#router = new Programs().inNamespace(namespace);
    this.#folder = new ProxyFolder(dataDir, `network/${interfaceNames[device]}`);
    this.#firstName = `ae${hash("sha256", dataDir).slice(0, 8)}-${interfaceNames[device]}`;
  }

  /** The command that runs `wg`, and the name by which that knows this interface. */
  control(engine: Engine): { readonly command: readonly string[]; readonly name: string } {
    if (engine === "wireguard-go") return { command: ["wg"], name: this.#firstName };
    const name = interfaceNames[this.#device];
    // `wg` prefers a control socket of that name to the kernel, and the host may have a wg0 of its own under wireguard-go.
    const hidden = ["unshare", "--mount", "sh", "-c", `mount -t tmpfs none ${socketFolder} && exec "$@"`, "sh"];
    const isNameTaken = existsSync(`${socketFolder}/${name}.sock`);
    return { command: [...this.#router.prefix, ...(isNameTaken ? hidden : []), "wg"], name };
  }

  /** Call it only while the router has no such interface. */
  async create(): Promise<Engine> {
    const birthplace = this.#device === "direct" ? [] : ["-netns", this.#namespace];
    const name = this.#firstName;
    await this.end();
    if (await exitsWithZero(ip(...birthplace, "link", "show", "dev", name))) await ip(...birthplace, "link", "delete", name);
    const added = await ip(...birthplace, "link", "add", name, "type", "wireguard").catch(
      // By now the kernel has loaded the module, if it has one.
      tolerateIf(() => !existsSync("/sys/module/wireguard")),
    );
    if (added === null) await this.#startProcess();
    const move = this.#device === "direct" ? ["netns", this.#namespace] : [];
    await ip(...birthplace, "link", "set", name, ...move, "name", interfaceNames[this.#device]);
    const engine = added === null ? "wireguard-go" : "kernel";
    await this.bringUp(engine);
    return engine;
  }

  async bringUp(engine: Engine): Promise<void> {
    await ip("-netns", this.#namespace, "link", "set", interfaceNames[this.#device], "mtu", String(mtus[this.#device]), "up");
    if (engine === "kernel") return;
    // wireguard-go notices that only within a second. Until then it would accept a port that is in use, and stay deaf.
    await waitUntil(async () => (await runTool("wg", ["show", this.#firstName, "listen-port"])) !== "0", startMs, {
      everyMs: 100,
    });
  }

  /** wireguard-go writes a line for each packet that it cannot send, and its log is in memory. */
  emptyLog(): void {
    if (this.#folder.exists) this.#folder.emptyLog("proxy");
  }

  /** Ends wireguard-go, whose interface goes with it. One of the kernel goes with the router. */
  async end(): Promise<void> {
    await this.#folder.clear();
    rmSync(`${socketFolder}/${this.#firstName}.sock`, { force: true });
  }

  async #startProcess(): Promise<void> {
    if (!(await hasWireguardGo())) throw new Error(noEngine);
    const command = [...(this.#device === "direct" ? [] : this.#router.prefix), "wireguard-go", "--foreground", this.#firstName];
    // It logs to its standard output. The variable turns off a banner that would hide the last words.
    this.#folder.spawn("proxy", 'LOG_LEVEL=error WG_PROCESS_FOREGROUND=1 exec "$@" >&2\n', command);
    const hasSocket = (): boolean => existsSync(`${socketFolder}/${this.#firstName}.sock`);
    await waitUntil(() => hasSocket() || !this.#folder.runs("proxy"), startMs);
    if (!hasSocket()) throw new Error(`wireguard-go did not start: ${this.#folder.lastWordsOf("proxy") || "it took too long"}`);
  }
}

const hasWireguardGo = async (): Promise<boolean> => (await failureMessage(runTool("wireguard-go", ["--version"]))) === null;

/** Why this node cannot have tunnels, or null. It changes nothing on the host. */
export async function findTunnelLack(): Promise<string | null> {
  if ((await failureMessage(runTool("wg", ["--version"]))) !== null) return "the package wireguard-tools is not installed";
  const trial = runTool("unshare", ["--net", "ip", "link", "add", "trial", "type", "wireguard"]);
  if ((await failureMessage(trial)) === null) return null;
  if (!(await hasWireguardGo())) return noEngine;
  return existsSync("/dev/net/tun") ? null : "the kernel has no WireGuard, and wireguard-go needs /dev/net/tun";
}
