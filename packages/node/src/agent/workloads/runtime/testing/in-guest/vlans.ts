import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { textIn } from "@aether/system/internal/read-or-empty";
import { pidFile } from "../../container/podman.ts";
import { macAddress } from "../../mac-address.ts";
import type { Task } from "../../runtime.ts";
import { attachTap, removeTap, tenantBridge } from "../../vlan.ts";
import { containers, launch, logOf, sh, taskNamed, untilMatch } from "./stage.ts";

const inside = (task: Task): string => `nsenter -n -t ${textIn(pidFile(task))}`;
const answers = (from: string, to: string): string => sh(`${from} ping -c 1 -W 60 ${to}`);
const isSilent = (from: string, to: string): void => assert.match(sh(`${from} ping -c 1 -W 1 ${to} || :`), /100% packet loss/);

async function containerIn(vlan: number, host: number): Promise<Task> {
  const command = ["sh", "-ec", `ip address add 192.0.2.${host}/24 dev eth1; ip -4 address show eth0; sleep 600`];
  const task = taskNamed(`host${host}`, { command }, { workload: `host${host}`, tenant: `tenant${vlan}`, vlan });
  await launch(task);
  await untilMatch(() => logOf(task), /inet |ip: /);
  assert.match(logOf(task), /inet /);
  return task;
}

/** The far end of the uplink has a host in VLAN 20 and one in VLAN 30. All use one subnet, so only the tags keep them apart. */
export async function vlans(): Promise<void> {
  await assert.rejects(tenantBridge(20), /set AETHER_UPLINK/);
  process.env["AETHER_UPLINK"] = "trunk";
  await assert.rejects(tenantBridge(20), /no interface trunk/);
  sh(`ip link add trunk type veth peer name far; ip link set far up
    for v in 20 30; do
      ip netns add far$v; ip link add link far name tagged netns far$v type vlan id $v
      ip -n far$v address add 192.0.2.$v/24 dev tagged; ip -n far$v link set tagged up
    done`);
  const machine = { id: "vm.0.00000000", vlan: 20 };
  const [tap] = await Promise.all([attachTap(machine), tenantBridge(20)]);
  assert.equal(await attachTap(machine), tap);
  const bridged = () => readdirSync("/sys/class/net/aether-br20/brif").toSorted();
  assert.deepEqual(bridged(), [tap, "aether-vl20"]);

  const first = await containerIn(20, 1);
  const second = await containerIn(20, 2);
  const other = await containerIn(30, 3);
  assert.match(sh(`${inside(first)} ip link show eth1`), new RegExp(macAddress(first, "tenant")));
  const behindNat = /inet ([\d.]+)/.exec(logOf(first))?.[1] ?? "";
  for (const address of ["192.0.2.1", "192.0.2.20", behindNat]) {
    answers(inside(second), address);
    isSilent(inside(other), address);
  }
  answers(inside(other), "192.0.2.30");
  // The node answers neither ARP nor a ping from the VLAN, although it has a route back.
  sh("ip -n far20 route add default dev tagged; ip route add 192.0.2.20 dev trunk");
  isSilent("ip netns exec far20", "10.0.2.15");
  assert.doesNotMatch(sh("ip -n far20 neighbour show 10.0.2.15"), /lladdr/);

  await containers.remove(first);
  await removeTap(machine);
  await removeTap(machine);
  assert.deepEqual(bridged(), ["aether-vl20"]);
  answers("ip netns exec far20", "192.0.2.2");
}
