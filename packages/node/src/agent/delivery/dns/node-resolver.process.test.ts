/** What a node's resolver must not take from workloads. It listens on loopback, and forwards nothing. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it } from "vitest";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { agentFolder } from "../../../cluster/configuration/agent-folder.ts";
import { withResolver } from "../../workloads/runtime/resolver-mounts.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { NodeResolver, type NodeResolverOptions } from "./node-resolver.ts";
import { Zone } from "./zone.ts";

const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;
const canIsolate = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "ip", "link"]).status === 0;
const taskOf = (template: Partial<Template> = {}) => ({ tenant: null, template: specOf({}, template).template }) as Task;
const ends: (() => unknown)[] = [];
afterEach(() => Promise.all(ends.splice(0).map((end) => end())));

function newResolver(more: Partial<NodeResolverOptions> = {}): NodeResolver {
  const path = mkdtempSync(join(tmpdir(), "aether-names-"));
  const log = { info: () => undefined, warn: () => undefined };
  const upstreams = [{ host: "127.0.0.9", port: 53 }];
  const resolver = new NodeResolver({
    folder: agentFolder(path),
    key: path,
    log,
    upstreams,
    zone: () => new Zone(new Map()),
    ...more,
  });
  ends.push(() => resolver.close().then(() => rmSync(path, { recursive: true })));
  return resolver;
}

it.skipIf(!canMount)("a process starts though its resolv.conf cannot be mounted", () => {
  const resolver = { address: "", nameservers: [], files: { "/etc/resolv.conf": "/nowhere/resolv.conf" } };
  const [program = "", ...words] = withResolver({ resolver }, ["echo", "started"]);
  expect(spawnSync(program, words, { encoding: "utf8" }).stdout).toBe("started\n");
});

it("leaves port 53 to a workload that has it, also before that starts again", async () => {
  const server = taskOf({ ports: [{ name: "dns", protocol: "udp", host: 53 }] });
  const aside = { address: expect.stringMatching(/:10053$/) as string, nameservers: [], files: {} };
  expect(await newResolver().attach(server)).toEqual(aside);
  const rebooted = newResolver();
  await rebooted.resume([server], () => undefined);
  expect(await rebooted.attach(taskOf())).toEqual(aside);
  expect(await newResolver({ dnsPort: 10_053 }).attach(taskOf())).toEqual(aside);
});

it.skipIf(!canMount)("points QEMU, which asks one server, to the node's while the agent is stopped", async () => {
  const resolver = newResolver();
  const machine = await resolver.attach(taskOf({ kind: "vm" }));
  const program = await resolver.attach(taskOf());
  const firsts = () => [machine, program].map((own) => readFileSync(own!.files["/etc/resolv.conf"]!, "utf8").split(/\s/)[1]);
  const agent = machine?.nameservers[0];
  expect(firsts()).toEqual([agent, agent]);
  await resolver.close();
  expect(firsts()).toEqual(["127.0.0.9", agent]);
});

it.skipIf(!canIsolate)(
  "containers ask at their service's own address, also after a restart, until its last task has gone",
  () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-names-"));
    ends.push(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "podman"), "#!/bin/sh\nprintf 10.89.0.0/24\n", { mode: 0o755 });
    const script = join(import.meta.dirname, "testing/container-scopes.ts");
    const env = { ...process.env, PATH: `${folder}:${process.env["PATH"]}`, AETHER_CONTAINER_ENGINE: "podman" };
    const { stdout, stderr } = spawnSync("unshare", ["--net", process.execPath, script, folder], { encoding: "utf8", env });
    const own = ["10.0.0.1", "10.0.0.2"];
    expect(stderr).toBe("");
    expect(JSON.parse(stdout)).toMatchObject({ answers: own, strangers: ["none"], afterRestart: own, addresses: [2, 1] });
  },
);
