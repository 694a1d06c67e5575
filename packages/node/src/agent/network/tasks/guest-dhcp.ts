/**
 * Gives a guest on a tap its private address by DHCP. As for a bridged machine, a rule leads the guest's requests to a second tap, whose frames
 * QEMU passes to the agent. Both taps are in the router.
 */
import type { Socket } from "node:net";
import { macAddress } from "../../workloads/runtime/mac-address.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { exitsWithZero, tolerateIf } from "../../workloads/runtime/tool.ts";
import { isInterface, makeTap } from "../../workloads/runtime/vlan.ts";
import { answerDhcp, parseDhcp } from "../../workloads/runtime/vm/bridge/dhcp.ts";
import { openFrames } from "../../workloads/runtime/vm/bridge/frames.ts";
import { readEngineUser } from "../../workloads/runtime/vm/engine-user.ts";
import type { Programs } from "../programs.ts";
import { instanceInterface } from "../router/names.ts";
import { instanceMtu } from "../router/router.ts";
import { digestOf } from "../rule-text.ts";

const dhcpTapOf = ({ id }: Task): string => `d-${digestOf(id)}`;
const tableOf = ({ id }: Task): string => `netdev dhcp_${digestOf(id)}`;
const withoutTable = (task: Task): string => `add table ${tableOf(task)}\ndelete table ${tableOf(task)}\n`;

export class GuestDhcp {
  readonly #routerName: string;
  readonly #host: Programs;
  readonly #router: Programs;
  readonly #sockets = new Map<string, Socket>();

  constructor(routerName: string, host: Programs) {
    this.#routerName = routerName;
    this.#host = host;
    this.#router = host.inNamespace(routerName);
  }

  /** The guest's own tap must be in the router. It can be repeated, also by the next agent. */
  async serve(task: Task, runFolder: string, gateway: string): Promise<void> {
    if (this.#sockets.get(task.id)?.destroyed === false) return;
    const tap = dhcpTapOf(task);
    const address = task.network?.address ?? "";
    const nic = { mac: macAddress(task, "user"), address, subnet: `${address}/32`, gateway, dns: [gateway], mtu: instanceMtu };
    const hostName = `${task.workload}-${task.slot}`.replaceAll(".", "-").slice(0, 63);
    const isMoved = (await this.#router.list<{ readonly ifname: string }>("link", "show")).some(({ ifname }) => ifname === tap);
    // QEMU can open a tap only in its own namespace, and keeps it open when it moves.
    if (!isMoved) await makeTap(tap, (await readEngineUser(runFolder))?.uid);
    const socket = await openFrames(runFolder, tap, (frame) => {
      const message = parseDhcp(frame);
      return message && answerDhcp(message, nic, hostName);
    });
    try {
      if (!isMoved) await this.#host.ip([`link set dev ${tap} netns ${this.#routerName} up`]);
      await this.#router.run(["nft", "--file", "-"], renderRules(task));
    } catch (error) {
      socket.destroy();
      throw error;
    }
    this.#sockets.set(task.id, socket);
  }

  async remove(task: Task): Promise<void> {
    this.#sockets.get(task.id)?.destroy();
    this.#sockets.delete(task.id);
    const deletion = [`link delete dev ${dhcpTapOf(task)}`];
    if (isInterface(dhcpTapOf(task))) await this.#host.ip(deletion);
    // After a boot there is neither the tap nor, perhaps, the router.
    const ifRouterLacks = (device: string) =>
      tolerateIf(async () => !(await exitsWithZero(this.#router.run(["ip", "link", "show", "dev", device]))));
    await this.#router.run(["nft", "--file", "-"], withoutTable(task)).catch(ifRouterLacks("lo"));
    await this.#router.ip(deletion).catch(ifRouterLacks(dhcpTapOf(task)));
  }
}

function renderRules(task: Task): string {
  const guestTap = instanceInterface(task.id);
  const dhcpTap = dhcpTapOf(task);
  return `${withoutTable(task)}table ${tableOf(task)} {
  chain from_guest {
    type filter hook ingress device "${guestTap}" priority 0;
    ip protocol udp udp sport 68 udp dport 67 fwd to "${dhcpTap}"
  }
  chain from_agent {
    type filter hook ingress device "${dhcpTap}" priority 0;
    fwd to "${guestTap}"
  }
}
`;
}
