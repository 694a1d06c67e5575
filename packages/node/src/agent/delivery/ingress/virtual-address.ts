/** Runs keepalived beside the proxy, so that one of the entrances whose proxy runs holds the virtual address (VRRP 3, RFC 5798). */
import { BlockList } from "node:net";
import { networkInterfaces } from "node:os";
import type { VirtualAddress } from "@aether/core/internal/delivery/ingress/settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { waitUntil } from "@aether/system/internal/wait";
import { spawnGuarded } from "../../helper-process/guard.ts";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";

const startMs = 1_000;
const restartMs = 4_000;

const freshScript = embed(import.meta.url, "./routes-are-fresh.sh");

/**
 * Entrances of equal priority do not preempt each other, so the address moves when its holder fails, after three missed advertisements. Stale
 * routes lower the priority, so it also moves to an entrance with fresh ones. `preempt_delay` is longer than the entrances' leases differ: when
 * all of them lose the leader, the address stays where it is.
 */
export const keepalivedConfiguration = (
  { address, routerId }: VirtualAddress,
  device: string,
  freshFile: string,
): string => `global_defs {
  vrrp_version 3
  max_auto_priority -1
  script_user root
}
vrrp_script fresh {
  script "/bin/sh ${freshFile}"
  interval 1
  timeout 5
  weight -50
}
vrrp_instance aether {
  state BACKUP
  preempt_delay 8
  track_script {
    fresh
  }
  interface ${device}
  virtual_router_id ${routerId}
  advert_int 0.4
  virtual_ipaddress {
    ${address}/32
  }
}
`;

const keepalivedCommand = ({ pathOf }: ProxyFolder): readonly string[] => [
  ...["keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp"],
  ...["--use-file", pathOf("keepalived.conf"), "--pid", pathOf("vrrp-parent"), "--vrrp_pid", pathOf("vrrp")],
];

export class VirtualAddressController {
  readonly #folder: ProxyFolder;
  /** When keepalived was last started, and the pid of the proxy beside which it was. */
  #spawned = { at: -Infinity, beside: 0 };

  constructor(folder: ProxyFolder) {
    this.#folder = folder;
  }

  /**
   * Records that the routes count as fresh until this time of the agent's clock. The file has it in hundredths of a second, as /proc/uptime
   * does.
   */
  markFresh(until: number): void {
    const text = `${Math.floor(until / 10)}\n`;
    if (this.#folder.read("fresh.until").trim() !== text.trim()) this.#folder.write("fresh.until", text);
  }

  /** Starts, restarts or stops keepalived so that it serves `virtual`, and returns the faults. It is cheap when nothing has changed. */
  async keep(virtual: VirtualAddress | undefined): Promise<readonly string[]> {
    const folder = this.#folder;
    const wanted = virtual === undefined ? "" : JSON.stringify(virtual);
    const isSame = folder.read("virtual.json") === wanted;
    if (isSame && (virtual === undefined || folder.runs("keepalived"))) return [];
    const proxy = folder.leaderOf("proxy");
    const isTooSoonToRestart = isSame && proxy?.pid === this.#spawned.beside && performance.now() < this.#spawned.at + restartMs;
    if (isTooSoonToRestart) return this.#faults();
    await folder.releaseAddress();
    folder.remove("virtual.json");
    if (virtual === undefined || proxy === null) return [];
    if (process.getuid?.() !== 0) return ["a virtual address needs an agent that runs as root"];
    const device = virtual.interface ?? findDevice(virtual.address);
    if (device === undefined) return [`no network of the node holds ${virtual.address}; name one with --interface`];
    for (const stale of ["vrrp", "vrrp-parent"]) folder.remove(stale);
    this.#configure(virtual, device);
    folder.write("virtual.json", wanted);
    spawnGuarded(folder, { policy: "address", proxy, address: virtual.address, device }, keepalivedCommand(folder));
    this.#spawned = { at: performance.now(), beside: proxy.pid };
    await waitUntil(() => folder.read("vrrp") !== "" || !folder.runs("keepalived"), startMs);
    return this.#faults();
  }

  #configure(virtual: VirtualAddress, device: string): void {
    this.#folder.write("keepalived.conf", keepalivedConfiguration(virtual, device, this.#folder.pathOf("fresh")));
    this.#folder.write("fresh", freshScript);
  }

  #faults(): readonly string[] {
    if (this.#folder.runs("keepalived")) return [];
    const words = this.#folder.lastWordsOf("keepalived");
    return [words.endsWith("not found") ? "keepalived is not installed" : `keepalived has ended: ${words}`];
  }
}

/** The network interface whose IPv4 subnet contains the address. */
function findDevice(address: string): string | undefined {
  return Object.entries(networkInterfaces()).find(([, networks = []]) =>
    networks.some(({ family, cidr }) => {
      const [own = "", bits] = cidr?.split("/") ?? [];
      const list = new BlockList();
      if (family === "IPv4" && own !== "") list.addSubnet(own, Number(bits));
      return list.check(address);
    }),
  )?.[0];
}
