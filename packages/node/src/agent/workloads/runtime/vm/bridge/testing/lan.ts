/**
 * A LAN in two network namespaces of a test's own, with no route out. The nodes' has the bridge `br0` with 192.0.2.2. The site's is
 * the rest of the LAN, a host with 192.0.2.1 on `eth0`.
 */
import { execFileSync, spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";

type Side = "nodes" | "site";

const trial = "ip link add name br0 type bridge && ip tuntap add dev tap0 mode tap && nft list tables && busybox udhcpd --help";
export const canMakeLan = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "sh", "-c", trial]).status === 0;

/** The words of `aether` that declare it, as the network `lan`. */
export const declareLan =
  "workload network set lan --interface br0 --subnet 192.0.2.0/24 --range 192.0.2.100-192.0.2.149 --gateway 192.0.2.1".split(" ");

/** User data for the example guest, which asks for no address by itself. It returns when the guest has one. */
export const dhcpClient = `#!/bin/sh
cat >/run/lease <<'END'
#!/bin/sh
case $1 in
  deconfig) ip -4 address flush dev eth0 ;;
  bound) ip address add $ip/$mask dev eth0; [ -z "$router" ] || ip route add default via $router ;;
esac
END
chmod +x /run/lease
ip link set eth0 up
udhcpc -i eth0 -s /run/lease -T 1 -t 600
`;

export class Lan {
  readonly #holders: Readonly<Record<Side, ChildProcessWithoutNullStreams>>;
  readonly #children: ChildProcessWithoutNullStreams[] = [];

  static async open(): Promise<Lan> {
    // Each ends with its input, so also when the test's process dies.
    const hold = async () => {
      const holder = spawn("unshare", ["--net", "sh", "-c", "ip link set lo up; echo; exec cat"]);
      await once(holder.stdout, "data");
      return holder;
    };
    const nodes = await hold();
    const site = await hold();
    const lan = new Lan({ nodes, site });
    lan.run(
      "nodes",
      `ip link add name br0 up type bridge mcast_snooping 0; ip address add 192.0.2.2/24 dev br0
      ip link add name cable up master br0 type veth peer name eth0 netns ${site.pid}`,
    );
    lan.run("site", "ip address add 192.0.2.1/24 dev eth0; ip link set eth0 up");
    return lan;
  }

  private constructor(holders: Readonly<Record<Side, ChildProcessWithoutNullStreams>>) {
    this.#holders = holders;
  }

  /** Makes an operator's commands, and so its local cluster, run in the nodes' namespace. Call it before the bootstrap. */
  admit(operator: { readonly folder: string; node: string }): void {
    const command = ["nsenter", ...this.#enter("nodes"), operator.node].map(quoted).join(" ");
    operator.node = join(operator.folder, "node-on-lan");
    writeFileSync(operator.node, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  }

  /** Runs a script to its end, and returns its output. It throws if a command fails. */
  run(side: Side, script: string): string {
    return execFileSync("nsenter", [...this.#enter(side), "sh", "-ec", script], {
      encoding: "utf8",
      stdio: "pipe",
      timeout: 60_000,
    });
  }

  /** Starts a program that ends with the LAN. `["busybox", "nc", ADDRESS, PORT]` is a TCP connection on its streams. */
  start(side: Side, words: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn("nsenter", [...this.#enter(side), ...words]);
    this.#children.push(child);
    return child;
  }

  /** The site's DHCP server. It leases 192.0.2.200 to 192.0.2.249. */
  serveDhcp(folder: string): void {
    const file = join(folder, "udhcpd.conf");
    const leases = join(folder, "udhcpd.leases");
    const settings = ["interface eth0", "start 192.0.2.200", "end 192.0.2.249", `lease_file ${leases}`];
    writeFileSync(leases, "");
    writeFileSync(file, [...settings, "option subnet 255.255.255.0", "option lease 3600", ""].join("\n"));
    this.start("site", ["busybox", "udhcpd", "-f", "-a", "100", file]).stderr.resume();
  }

  close(): void {
    for (const child of [...this.#children, ...Object.values(this.#holders)]) child.kill("SIGKILL");
  }

  #enter(side: Side): readonly string[] {
    return [`--net=/proc/${this.#holders[side].pid}/ns/net`];
  }
}
