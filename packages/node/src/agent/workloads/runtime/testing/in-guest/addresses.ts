import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { drain } from "../../../../delivery/addresses/drain.ts";
import { clearAddresses } from "../../../../delivery/addresses/kernel.ts";
import { Rig } from "../../../../delivery/addresses/testing/rig.ts";
import type { Task } from "../../runtime.ts";
import { noInputs } from "../task.ts";
import { containers, dataDir, launch, launcher, sh, taskNamed, untilMatch } from "./stage.ts";

const node = "10.0.2.15";
const shop = { tenant: "shop" };

async function outputOf(task: Task, script: string): Promise<string> {
  const execution = await containers.exec(task, noInputs, { command: ["sh", "-c", script] });
  execution.stdin.end();
  return text(execution.stdout);
}

export async function addresses(): Promise<void> {
  process.env["PATH"] += ":/payload/nft";
  await once(createServer((_asked, answer) => answer.end("a process\n")).listen(18_082, node), "listening");
  const ports = [{ name: "main", protocol: "tcp", to: 8_080 }] as const;
  const site = taskNamed("site-r1", { ports }, { ...shop, host: node, ports: { main: 18_081 } });
  const rig = new Rig(dataDir, "/payload/relay-main.mjs");
  const plain = taskNamed("caller", { uses: ["db", "api", "site"] }, shop);
  rig.tasks.push(plain);
  await rig.set("db", "tcp", [[10_000, { host: node, port: 18_082 }]], shop);
  await rig.set("api", "http", [[10_000, { host: node, port: 18_082 }]], shop);
  await rig.set("site", "tcp", [[10_000, { host: node, port: 18_081 }]], { ...shop, hasContainers: true });
  const caller = { ...plain, ...(await rig.addresses.attach(plain)) };
  const stranger = taskNamed("stranger", {}, { tenant: "bank" });
  for (const task of [site, caller, stranger]) await launch(task);
  await untilMatch(() => sh(`wget -qO- http://${node}:18081/ || :`), /Hello/);

  const fetchAll = (hosts: readonly string[], seconds: number) =>
    `for host in ${hosts.join(" ")}; do busybox timeout ${seconds} busybox wget -qO- http://$host:8000/; done`;
  assert.match(await outputOf(caller, fetchAll(["db", "api", "site"], 150)), /^a process\na process\n.*Hello from a container/s);
  assert.equal(await outputOf(stranger, fetchAll(Object.values(caller.hosts ?? {}), 20)), "");

  // The node's own tables do not show a connection to a container.
  const open = connect(18_081, node);
  await once(open, "connect");
  const rows = () => [{ ...rig.directory.addressOf("site", null)!, drainMs: 120_000 }];
  const drained = drain(site, { rows, directory: rig.directory, cgroups: launcher.locate(site).cgroups, isOver: () => false });
  assert.equal(await Promise.race([drained, sleep(5_000, "waits")]), "waits");
  open.resetAndDestroy();
  assert.equal(await Promise.race([drained, sleep(60_000, "waits")]), undefined);

  assert.deepEqual(rig.warnings, []);
  await rig.addresses.close();
  await Promise.all([clearAddresses(dataDir), ...[site, caller, stranger].map((task) => containers.remove(task))]);
}
