import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { endpointOf } from "@aether/core/internal/delivery/discovery/endpoint";
import { AgentFolder } from "../../../../folder.ts";
import { NodeResolver } from "../../../../delivery/dns/node-resolver.ts";
import { Zone } from "../../../../delivery/dns/zone.ts";
import { ProcessRuntime } from "../../process.ts";
import type { Runtime, Task } from "../../runtime.ts";
import { noInputs } from "../task.ts";
import { containers, dataDir, launch, launcher, sh, taskNamed } from "./stage.ts";

const place = { node: "a1", pool: "default", ports: [] };
const endpoints = [
  endpointOf("till.0.00000000", { ...place, host: "192.0.2.7", tenant: "shop" }),
  endpointOf("db.0.00000000", { ...place, host: "192.0.2.8" }),
];
const zone = new Zone(Map.groupBy(endpoints, ({ service }) => service));
const folder = new AgentFolder(dataDir, {
  writeDurably: async (path, content) => writeFileSync(path, content),
  takeLock: () => Promise.reject(new Error("unused")),
});
const log = {
  info: () => undefined,
  warn: (event: string, fields: object) => assert.fail(`${event}: ${JSON.stringify(fields)}`),
};
const newResolver = () => new NodeResolver({ folder, key: "key", log, upstreams: [], zone: () => zone });

async function attached(resolver: NodeResolver, plain: Task, runtime: Runtime): Promise<Task> {
  const own = await resolver.attach(plain);
  assert.ok(own !== undefined);
  await launch({ ...plain, resolver: own }, noInputs, runtime);
  return { ...plain, resolver: own };
}

export async function names(): Promise<void> {
  sh("echo nameserver 127.0.0.9 >/etc/resolv.conf");
  const first = newResolver();
  const second = newResolver();
  const processes = new ProcessRuntime(launcher);
  const container = await attached(first, taskNamed("asker", {}, { tenant: "shop" }), containers);
  const program = await attached(first, taskNamed("sleeper", { kind: "process", command: ["sleep", "600"] }), processes);
  await first.close();
  sh("cp /etc/resolv.conf /etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf");
  await second.resume([container, program], (task) => launcher.locate(task).pid);

  const script = "for name in till db; do busybox nslookup -type=a $name.service.aether; done 2>&1";
  const asking = await containers.exec(container, noInputs, { command: ["sh", "-c", script] });
  asking.stdin.end();
  assert.match(await text(asking.stdout), /192\.0\.2\.7[^]*db\.service\.aether: NXDOMAIN/);
  const seen = readFileSync(`/proc/${launcher.locate(program).pid}/root/etc/resolv.conf`, "utf8");
  assert.equal(seen, `nameserver ${program.resolver?.nameservers[0]}\n`);
  await Promise.all([containers.remove(container), processes.remove(program)]);
}
