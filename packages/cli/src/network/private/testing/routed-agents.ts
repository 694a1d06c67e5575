/**
 * An enforcing cluster whose agents a1 and a2 have real routers and tunnels, each in a network namespace of its own on one LAN. Its member
 * runs on this computer's loopback, which the agents reach through a Unix socket.
 */
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { NamespaceSite } from "@aether/node/internal/agent/network/tunnels/testing/namespace-site";
import { expect, vi } from "vitest";
import { Operator } from "../../../testing/operator.ts";

export const patience = { timeout: 90_000, interval: 500 };
export const agentNames = ["a1", "a2"] as const;
const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[network]\nmode = "enforcing"\n';
const agentProgram = join(import.meta.dirname, "../../../../../node/dist/aetherd-agent.js");

export class RoutedAgents {
  readonly operator = new Operator("routed", cluster);
  readonly site = new NamespaceSite();
  #toMember: Server | undefined;
  #join = "";

  async start(): Promise<void> {
    const { operator, site } = this;
    await site.open();
    await operator.succeed("cluster", "bootstrap", "--config", operator.file);
    const words = ["agent", "token", "create", "--uses", "2"];
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>(...words);
    const port = Number(addresses[0]?.split(":")[1]);
    const path = join(operator.folder, "member.sock");
    this.#join = `AETHER_JOIN=127.0.0.1:${port} AETHER_TOKEN=${token}`;
    this.#toMember = createServer((agent) => {
      const member = connect({ host: "127.0.0.1", port, noDelay: true }).on("error", () => agent.destroy());
      agent.on("error", () => member.destroy());
      agent.pipe(member).pipe(agent);
    });
    await once(this.#toMember.listen(path), "listening");
    // The agents then make no cgroups, which would outlast the site.
    await site.run("mount -o remount,ro /sys/fs/cgroup");
    for (const [index, name] of agentNames.entries()) {
      await site.addHost(name, `192.0.2.${index + 1}`);
      site.start(name, ["socat", `TCP-LISTEN:${port},bind=127.0.0.1,fork,nodelay`, `UNIX-CONNECT:${path}`]).stderr.resume();
      this.startAgent(name);
    }
    const readStatus = async () => (await operator.run("network", "status")).stdout;
    await vi.waitFor(async () => expect(await readStatus()).toMatch(/^a1 +ready[^]*^a2 +ready/m), patience);
  }

  startAgent(name: (typeof agentNames)[number]): void {
    const data = quoted(join(this.operator.folder, name));
    const host = `192.0.2.${agentNames.indexOf(name) + 1}`;
    const settings = `${this.#join} AETHER_NODE_NAME=${name} AETHER_WORKLOAD_HOST=${host} AETHER_DNS_UPSTREAM=none`;
    const command = `"$@" agent --data-dir ${data} >>${data}.log 2>&1`;
    const script = `echo $$ >/run/${name}.pid; exec env AETHER_WORKLOAD_USER=root ${settings} ${command}`;
    this.site.start(name, ["sh", "-c", script, "sh", process.execPath, agentProgram]);
  }

  async killAgents(): Promise<void> {
    await this.site.run(`for agent in $(cat /run/a?.pid); do
      rm -f /run/a?.pid; kill -9 $agent; while kill -0 $agent; do sleep 0.1; done; done 2>&1`);
  }

  /** As at the nodes' shutdown. */
  async stopWork(): Promise<void> {
    await this.killAgents();
    const commands = agentNames.map((name) => {
      const words = [process.execPath, agentProgram, "agent", "--data-dir", join(this.operator.folder, name), "--stop-workloads"];
      return this.site.run(`nsenter --net=/run/netns/${name} ${words.map(quoted).join(" ")}`);
    });
    await Promise.all(commands);
  }

  /** What helps to understand a failure. */
  async describe(): Promise<string> {
    const files = globSync(join(this.operator.folder, "a[12]{.log,/tasks/*/output.log}"));
    const logs = files.map((file) => `${file}:\n${readFileSync(file, "utf8").slice(-2_500)}`);
    const commands = ["network", "network refusal list", "workload list"];
    const answers = await Promise.all(commands.map((line) => this.operator.run(...line.split(" "))));
    const routers = await this.site.run(`for router in $(ls /run/netns | grep -x 'aether-[^-]*'); do
      ip netns exec $router sh -c 'ip route; conntrack --dump -p tcp; true' 2>&1; done`);
    return [...logs, ...answers.map(({ stdout, stderr }) => stdout + stderr), routers].join("\n");
  }

  async close(): Promise<void> {
    // The agents' run folders are outside of the site.
    await this.stopWork().catch(() => undefined);
    this.site.close();
    this.#toMember?.close();
    await this.operator.dispose();
  }
}
