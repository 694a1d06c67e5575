/** The real netavark, in namespaces of the test's own: that of Debian 12 with iptables, and that of Debian 13 with nftables. */
import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";

const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
const unpacked = join(cache, "aether-netavark");
const ofDebian13 = join(cache, "aether-netavark-nftables");
const program = "usr/lib/podman/netavark";
const libraryFolder = "usr/lib/x86_64-linux-gnu";
export const hasNetavark =
  [unpacked, ofDebian13].every((folder) => existsSync(join(folder, program))) &&
  spawnSync("unshare", ["--net", "true"]).status === 0;

/** The newer one needs the C library of its own release. */
const commands = {
  iptables: join(unpacked, program),
  nftables: [
    `${ofDebian13}/${libraryFolder}/ld-linux-x86-64.so.2 --library-path ${ofDebian13}/${libraryFolder}`,
    `${ofDebian13}/${program} --config /run/netavark --firewall-driver nftables`,
  ].join(" "),
};
export type Firewall = keyof typeof commands;

const optionsOf = (n: number): string =>
  JSON.stringify({
    container_id: String(n).repeat(64),
    container_name: `c${n}`,
    port_mappings: [{ host_ip: "192.0.2.1", host_port: 20_000 + n, container_port: 80, protocol: "tcp", range: 1 }],
    networks: { [`net${n}`]: { interface_name: "eth0", static_ips: [`10.89.${n}.2`] } },
    network_info: {
      [`net${n}`]: {
        name: `net${n}`,
        id: String(n).repeat(64),
        driver: "bridge",
        network_interface: `podman${n}`,
        subnets: [{ subnet: `10.89.${n}.0/24`, gateway: `10.89.${n}.1` }],
        options: { isolate: "true" },
        dns_enabled: false,
        internal: false,
        ipv6_enabled: false,
      },
    },
  });

const prelude = `set -e
mount -t tmpfs none /run; ip link set lo up; ip address add 192.0.2.1/32 dev lo
start() { ip netns add c$1; printenv OPTIONS_$1 | netavark setup /run/netns/c$1 >/dev/null; }
stop() { printenv OPTIONS_$1 | netavark teardown /run/netns/c$1; ip netns delete c$1; }
reload() {
  printenv OPTIONS_$1 | netavark teardown /run/netns/c$1 >/dev/null || true
  printenv OPTIONS_$1 | netavark setup /run/netns/c$1 >/dev/null
}`;

/**
 * Resolves with the lines that `script` prints. In it, `start N` with N from 1 to 3 makes the namespace cN, with 10.89.N.2 in an isolated
 * network of its own, and publishes its port 80 at 192.0.2.1:2000N. `stop N` ends it, and `reload N` does what `podman network reload`
 * does. `$NODE` is Node, and `$MODULE` is the module under test.
 */
export async function runWithNetavark(
  script: string,
  module: string,
  firewall: Firewall = "iptables",
): Promise<readonly string[]> {
  const bin = mkdtempSync(join(tmpdir(), "aether-netavark-"));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  for (const name of ["iptables", "ip6tables"]) symlinkSync(join(unpacked, "usr/sbin/xtables-nft-multi"), join(bin, name));
  writeFileSync(join(bin, "netavark"), `#!/bin/sh\nexec ${commands[firewall]} "$@"`, { mode: 0o700 });
  const libraries = join(unpacked, libraryFolder);
  const env = {
    PATH: `${bin}:${process.env["PATH"]}:/usr/sbin`,
    LD_LIBRARY_PATH: libraries,
    XTABLES_LIBDIR: join(libraries, "xtables"),
    NODE: process.execPath,
    MODULE: module,
    ...Object.fromEntries([1, 2, 3].map((n) => [`OPTIONS_${n}`, optionsOf(n)])),
  };
  const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const { stdout } = await promisify(execFile)("unshare", [...namespaces, "sh", "-c", `${prelude}\n${script}`], { env });
  return stdout.trim().split("\n");
}
