/** Two of netavark's isolated networks, in namespaces of the test's own. */
import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";

const unpacked = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-netavark");
const canRun = existsSync(join(unpacked, "usr/lib/podman/netavark")) && spawnSync("unshare", ["--net", "true"]).status === 0;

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

const script = `set -e
mount -t tmpfs none /run; ip link set lo up; ip address add 192.0.2.1/32 dev lo
start() { ip netns add c$1; echo "$2" | netavark setup /run/netns/c$1 >/dev/null; }
admit() { "$NODE" -e 'import(process.argv[1]).then((m) => m.admitPublishedPorts())' "$MODULE"; }
call() { ip netns exec c$1 socat -u TCP:$2,connect-timeout=1 - 2>/dev/null || echo dropped; }
start 1 "$1"; start 2 "$2"
ip netns exec c2 socat TCP-LISTEN:80,fork,reuseaddr 'SYSTEM:echo answered' >/dev/null 2>&1 &
for try in $(seq 100); do socat -u TCP:10.89.2.2:80 - >/dev/null 2>&1 && break; sleep 0.1; done
call 1 192.0.2.1:20002; admit; call 1 192.0.2.1:20002; call 1 10.89.2.2:80
start 3 "$3"; admit; call 3 192.0.2.1:20002
nft list ruleset 2>/dev/null | grep -cF 'oifname "podman*"'`;

it.skipIf(!canRun)("a container reaches the port that another network publishes on its node, and no other", async () => {
  const bin = mkdtempSync(join(tmpdir(), "aether-netavark-"));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  for (const name of ["iptables", "ip6tables"]) symlinkSync(join(unpacked, "usr/sbin/xtables-nft-multi"), join(bin, name));
  const libraries = join(unpacked, "usr/lib/x86_64-linux-gnu");
  const env = {
    PATH: `${bin}:${unpacked}/usr/lib/podman:${process.env["PATH"]}:/usr/sbin`,
    LD_LIBRARY_PATH: libraries,
    XTABLES_LIBDIR: join(libraries, "xtables"),
    NODE: process.execPath,
    MODULE: join(import.meta.dirname, "published-ports.ts"),
  };
  const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const { stdout } = await promisify(execFile)(
    "unshare",
    [...namespaces, "sh", "-c", script, "sh", ...[1, 2, 3].map(optionsOf)],
    { env },
  );
  expect(stdout.trim().split("\n")).toEqual(["dropped", "answered", "dropped", "answered", "1"]);
});
