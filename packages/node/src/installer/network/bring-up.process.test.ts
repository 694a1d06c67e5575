import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { FakeRoot, has } from "../../host/hardware/testing/fake-root.ts";

const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child"];
const canRun = has("busybox", "socat", "ip") && spawnSync("unshare", [...namespaces, "true"]).status === 0;

/** The NIC and the switch are the ends of a veth pair. /etc and /run are empty, and this namespace's own. */
const site = `set -e
iproute=$(command -v ip)
mkdir bin
for applet in ip udhcpc udhcpd; do ln -s "$(command -v busybox)" bin/$applet; done
PATH=$PWD/bin:$PATH
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /etc
mount -t tmpfs tmpfs /run
$iproute link add eth0 type veth peer name switch
ip addr add 192.0.2.1/24 dev switch
ip link set switch up
cp /sys/class/net/eth0/ifindex sys/class/net/eth0/
udhcpd -f udhcpd.conf 2>/dev/null &
for round in $(seq 300); do socat -u OPEN:frame INTERFACE:switch || :; sleep 0.1; done 2>/dev/null &
"$0" installer.mjs
for round in $(seq 300); do grep -qs nameserver /etc/resolv.conf && break; sleep 0.1; done
ip route show dev eth0
cat /etc/resolv.conf`;

const installer = `
import { runProgram } from "${new URL("../../host/boot/host.ts", import.meta.url).href}";
import { createNicActivator } from "${new URL("./bring-up.ts", import.meta.url).href}";
import { Neighbours } from "${new URL("./neighbours.ts", import.meta.url).href}";
const box = { root: process.cwd(), run: runProgram };
const neighbours = new Neighbours(box, 30);
await neighbours.listen(await createNicActivator(box, {}, console.log)());
await neighbours.settled(() => {});
console.log("switch", neighbours.added([{ name: "eth0" }])[0].lldp?.systemName);`;

it.skipIf(!canRun)(
  "the installer gets its address, routes and name servers from a real DHCP server, and hears the switch",
  () => {
    const host = new FakeRoot();
    host.addCard("eth0", "52:54:00:00:00:01");
    const options = ["subnet 255.255.255.0", "router 192.0.2.2", "dns 192.0.2.53", "search lab.example"].map(
      (each) => `option ${each}`,
    );
    host.put("etc", {});
    host.put("", {
      "installer.mjs": installer,
      "udhcpd.conf": [
        "interface switch",
        "start 192.0.2.7",
        "end 192.0.2.7",
        "lease_file /run/leases",
        "pidfile /run/pid",
        ...options,
        "",
      ].join("\n"),
      frame: Buffer.from(`0180c200000e52540000000288cc0a03${Buffer.from("sw1").toString("hex")}`.padEnd(120, "0"), "hex"),
    });
    const printed = host.tool(["unshare", ...namespaces, "sh", "-c", site, process.execPath]);
    expect(printed).toMatch(/^switch sw1\n/);
    expect(printed).toMatch(/^default via 192\.0\.2\.2 .*metric \d/m);
    expect(printed).toMatch(/^192\.0\.2\.0\/24 .*src 192\.0\.2\.7/m);
    expect(printed).toContain("nameserver 192.0.2.53\nsearch lab.example\n");
  },
);
