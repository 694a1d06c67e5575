/**
 * Gives the containers of many services their resolvers, restarts the resolver, and prints what each step shows. It adds addresses to `lo`,
 * so it runs in a network namespace of its own. Its argument is a data folder.
 */
import { execFileSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { agentFolder } from "../../../../cluster/configuration/agent-folder.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { Directory } from "../directory.ts";
import { NodeResolver } from "../node-resolver.ts";

const [dataDir = "", count = "2"] = process.argv.slice(2);
const containerAddress = "10.89.0.2";
const copies = Array.from({ length: Number(count) }, (_, at) => at + 1);

const directory = new Directory(() => undefined);
for (const copy of copies) {
  const things = {
    [`app-service/db${copy}`]: { application: `shop${copy}`, shortName: "db", tenant: null },
    [`endpoint/db${copy}.0.a`]: { node: "a1", pool: "default", host: `10.0.0.${copy}`, ports: [] },
  };
  directory.take({ whole: false, things, removed: [] });
}

function newResolver(): NodeResolver {
  const log = { info: () => undefined, warn: (...words: unknown[]) => void process.stderr.write(JSON.stringify(words)) };
  return new NodeResolver({ folder: agentFolder(dataDir), key: "key", log, upstreams: [], zone: directory.zone });
}

function askForDatabase({ resolver }: Task, source = containerAddress): Promise<string> {
  const client = new Resolver({ timeout: 500, tries: 2 });
  client.setServers([...(resolver?.nameservers ?? [])]);
  client.setLocalAddress(source);
  return client.resolve4("db.service.aether").then(String, () => "none");
}

const countAddresses = (): number =>
  (networkInterfaces()["lo"] ?? []).filter(({ address }) => address.startsWith("169.254.")).length;

execFileSync("ip", ["link", "set", "lo", "up"]);
execFileSync("ip", ["address", "add", `${containerAddress}/32`, "dev", "lo"]);
const first = newResolver();
const tasks: Task[] = [];
for (const copy of copies) {
  const task = { tenant: null, scope: `db${copy}`, template: specOf({}, { kind: "container" }).template } as Task;
  const resolver = await first.attach(task);
  tasks.push({ ...task, ...(resolver && { resolver }) });
}
const answers = await Promise.all(tasks.map((task) => askForDatabase(task)));
const strangers = await Promise.all(tasks.slice(0, 1).map((task) => askForDatabase(task, "127.0.0.1")));
await first.close();

const second = newResolver();
const resumedAt = performance.now();
await second.resume(tasks, () => undefined);
const resumeMs = Math.round(performance.now() - resumedAt);
const afterRestart = await Promise.all(tasks.map((task) => askForDatabase(task)));
const addresses = [countAddresses()];
await second.prune(tasks.slice(0, 1), 0);
addresses.push(countAddresses());
await second.close();
process.stdout.write(JSON.stringify({ answers, strangers, afterRestart, addresses, resumeMs }));
