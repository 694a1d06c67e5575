/** An operator and real agents: from the first token to a cluster that is made again from its backup. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { TokenAnswer } from "@aether/core/internal/cluster/agent-token/routes";
import { makeKey } from "@aether/node/internal/agent/link/keys";
import { joinTestAgent, startTestAgent } from "@aether/node/internal/testing/test-agent";
import { signalProcess } from "@aether/system/internal/process-table";
import type { StatusView } from "../cluster/status.ts";
import type { NodeAnswer, NodesAnswer } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { Operator, type Running } from "../../testing/operator.ts";
import type { TopRow } from "./top-text.ts";
import type { NodeChange } from "./watch.ts";
import { asTestUser } from "@aether/node/internal/testing/workload-user";

type Token = Record<"id" | "token" | "command", string> & { readonly expires: number; readonly addresses: readonly string[] };

const toml = (size: number): string =>
  `[cluster]\nname = "roster"\nsize = ${size}\n[cloud]\nprovider = "local"\n[security]\ncluster_secret = "\${secrets:roster}"\n`;
const patiently = { timeout: 60_000, interval: 300 };

describe("agents, as an operator sees them", { timeout: 120_000 }, () => {
  const operator = new Operator("roster", toml(3));
  operator.env["AETHER_SECRET_ROSTER"] = "5f0c1e7a9b3d48c2a6e0f4b8d2c6a1e3";
  operator.runMs = 600_000;
  const boxes = new Map<string, ChildProcess>();
  let token: Token;
  let watch: Running;
  let commit = "";

  const json = <A>(line: string): Promise<A> => operator.json<A>(...line.split(" "));
  const says = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const names = async (flags: string) => (await json<NodesAnswer>(`node list ${flags}`)).nodes.map(({ name }) => name);
  const watched = (name: string): NodeChange | undefined =>
    watch
      .stdout()
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as NodeChange)
      .findLast((node) => node.name === name);
  const startBox = (name: string, addresses = token.addresses.join(",")): void => {
    const env = { AETHER_JOIN: addresses, AETHER_TOKEN: token.token, AETHER_NODE_NAME: name, NODE_COMPILE_CACHE: compileCache };
    const words = [join(dirname(builtCommand), "aetherd.js"), "agent", "--data-dir", join(operator.folder, name)];
    boxes.set(name, spawn(process.execPath, words, { env: { ...env, ...asTestUser }, stdio: "ignore" }));
  };
  const killBox = async (name: string): Promise<void> => {
    const box = boxes.get(name);
    if (box?.kill("SIGKILL") === true) await once(box, "exit");
  };
  const get = async (path: string): Promise<string> => {
    const connection = await connectContext(chooseContext(await readContexts(operator.home), "roster", undefined));
    let text = "";
    for await (const chunk of await connection.api.bytes(path)) text += Buffer.from(chunk).toString();
    connection.close();
    return text;
  };

  beforeAll(async () => {
    await says(`cluster bootstrap --config ${operator.file}`);
    watch = operator.begin(["node", "list", "--role", "agent", "--watch", "-o", "json"]);
  });
  afterAll(async () => {
    watch?.process.kill("SIGKILL");
    for (const name of boxes.keys()) await killBox(name);
    await operator.dispose();
  });

  it("the line for a box avoids a member whose port for agents is taken", async () => {
    const first = async () => (await json<StatusView>("cluster status")).members[0];
    const taken = agentAddressOf((await first())?.address ?? "");
    const other = createServer((socket) => socket.destroy()).listen(Number(taken.split(":")[1]), "127.0.0.1");
    try {
      await once(other, "listening");
      await says("agent token create");
      await expect.poll(async () => (await first())?.agentFault, patiently).toContain("EADDRINUSE");
      expect(await says("agent token create --command")).not.toContain(taken);
    } finally {
      other.close();
    }
    await expect.poll(async () => (await first())?.agentFault, patiently).toBeNull();
  });

  it("boxes join with a token, and get its profile", async () => {
    token = await json<Token>("agent token create --uses 9 --ttl 7d --class gpu --label rack=r7 --max-memory 2GiB");
    expect((token.expires - Date.now()) / 86_400_000).toBeCloseTo(7);
    expect(token.command).toBe(`aether agent join ${token.addresses[0]} --token ${token.token}`);
    for (const name of ["web", "db", "stolen"]) startBox(name);
    for (const name of boxes.keys()) await expect.poll(() => watched(name)?.duty, patiently).toBe("on-duty");
    const agent = { class: "gpu", labels: { rack: "r7" }, limits: { memoryBytes: 2 ** 31 } };
    expect(watched("web")).toMatchObject({ roles: ["agent"], member: 0, contact: "reachable", agent });
    expect(await get("/metrics")).toMatch(/^aether_agents\{contact="reachable"\} [1-9]/m);
  });

  it("released clients get members only, and pages span both roles", async () => {
    expect(JSON.parse(await get("/v1/nodes"))).toMatchObject({ nodes: [{ name: "n1" }, { name: "n2" }, { name: "n3" }] });
    expect(JSON.parse(await get("/v1/nodes?role=all&after=n2&limit=2"))).toMatchObject({
      nodes: [{ name: "n3" }, { name: "stolen" }],
      next: "stolen",
    });
  });

  it("labels select nodes, and history tells of them", async () => {
    expect(await says("node label web url=a=b&c- rack- --pool edge --clear-limits")).toContain(
      "pool edge; labels url=a=b&c-; limits -",
    );
    expect(await names("--label url=a=b&c- --class gpu")).toEqual(["web"]);
    expect(await says("cluster history node/web")).toContain("AgentLabelled web  class=gpu pool=edge");
  });

  it("wrong input is named as it was typed", async () => {
    expect(await says("agent token create --class a/b", exit.usage)).toContain('--class "a/b": expected');
    expect(await says("node list --label rack!=r7", exit.usage)).toContain("KEY=VALUE");
  });

  it("what an agent says is checked, and stays text", async () => {
    const key = makeKey();
    const identity = await joinTestAgent(token.addresses[0] ?? "", token.token, "node-3", key);
    if ("reason" in identity) throw new Error(identity.message);
    const topics = new Map([["log", () => ({ lines: ["a\u001B[2Jb"], next: 1 })]]);
    const agent = startTestAgent(identity, key, { topics, telemetry: () => ({ cpu: "lots" }) });
    try {
      await expect.poll(() => says("node top"), patiently).toMatch(/^node-3 .* invalid$/m);
      expect(await says("node logs node-3")).toBe("a\\u001b[2Jb\n");
      await says("node shutdown node-3", exit.rejected);
      await says("node drain node-3");
      expect(await json("node shutdown node-3")).toMatchObject({ left: true, confirmed: true });
    } finally {
      agent.stop();
    }
    await expect.poll(() => watched("node-3"), patiently).toMatchObject({ change: "removed", left: true });
  });

  it("a revoked token admits nobody", async () => {
    await says(`agent token revoke ${token.token}`);
    const { tokens } = await json<{ tokens: TokenAnswer[] }>("agent token list");
    expect(tokens.find(({ id }) => id === token.id)).toMatchObject({ state: "revoked", used: 4 });
    expect(await joinTestAgent(token.addresses[0] ?? "", token.token, "late", makeKey())).toMatchObject({
      message: expect.stringContaining("revoked"),
    });
  });

  it("a restore brings back labels and duty, and never a revoked agent", async () => {
    const before = (await json<{ commit: string }>("backup trigger")).commit;
    await says("node label web url-");
    await says("node drain db");
    await says("node revoke stolen --reason theft --yes");
    await expect.poll(() => boxes.get("stolen")?.exitCode, patiently).toBe(72);
    await expect.poll(() => watched("db")?.duty, patiently).toBe("decommissioned");
    ({ commit } = await json<{ commit: string }>("backup trigger"));
    expect(await says(`backup diff ${before} ${commit}`)).toMatch(/agent stolen .*revoked false → true/);
    expect(await says(`backup restore ${before} --yes`)).toContain("agent stolen stays as it is");
    await expect.poll(() => watched("db")?.duty, patiently).toBe("on-duty");
    expect([watched("web")?.agent?.labels, watched("stolen")?.agent?.revoked]).toEqual([{ url: "a=b&c-" }, true]);
    await says(`backup drill --from-backup ${commit}`);
  });

  it("top and logs show what a box measures and writes", async () => {
    const sample = async () => (await json<{ nodes: TopRow[] }>("node top web")).nodes[0]?.telemetry?.memory.totalBytes ?? 0;
    await expect.poll(sample, patiently).toBeGreaterThan(0);
    expect(await says("node logs web")).toContain("started");
  });

  it("a watch outlives the member that it reads from", async () => {
    const target = operator.instances().find(({ name }) => name === "n1")?.process ?? null;
    expect(target !== null && signalProcess(target, "SIGKILL")).toBe(true);
    await says("node label web --pool after");
    await expect.poll(() => watched("web")?.agent?.pool, patiently).toBe("after");
  });

  it("agents follow a recovered cluster, which waits for the missing until they are abandoned", async () => {
    await killBox("db");
    await says("cluster stop");
    expect(await says("cluster recover --from-member n2 --yes")).toContain("had 2 agents");
    await expect.poll(() => json("agent abandon --dry-run"), patiently).toMatchObject({ unreported: ["db"] });
    expect(await says("agent abandon", exit.rejected)).toMatch(/^db /m);
    expect(await says("cluster status")).toContain("WAITING FOR 1 agent");
    expect(await json("agent abandon --yes")).toMatchObject({ abandoned: 1 });
    expect(await says("node logs db", exit.notReady)).toContain("does not answer");
  });

  it("agents follow a cluster that is made from a backup, once they know its address", async () => {
    const copy = join(operator.folder, "copy.git");
    cpSync(join(operator.clusterFolder, "nodes/n2/data/backup.git"), copy, { recursive: true });
    await killBox("web");
    await says("cluster destroy roster --yes --volumes");
    writeFileSync(operator.file, toml(1));
    const told = await says(`cluster bootstrap --config ${operator.file} --from-backup ${copy}@${commit}`);
    for (const name of ["web", "db"]) startBox(name, /agent join '(\S+)'/.exec(told)?.[1]);
    const agents = async () => (await json<StatusView>("cluster status")).agents;
    await expect.poll(agents, patiently).toMatchObject({ settled: true, unknown: 0, revoked: 1 });
    await expect.poll(async () => (await json<NodeAnswer>("node show db")).duty, patiently).toBe("decommissioned");
    expect(await names("--class gpu")).toEqual(["db", "stolen", "web"]);
  });
});
