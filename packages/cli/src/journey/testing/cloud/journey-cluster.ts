/** The journey's cluster as its operator knows it: through commands and files. */
import assert from "node:assert/strict";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { CloudName } from "@aether/core/internal/config/cloud-settings";
import type { MemberView } from "../../../base/members/members.ts";
import type { StatusView } from "../../../cluster/cluster/status.ts";
import { eventually } from "../eventually.ts";
import type { JourneyPort } from "./port.ts";

interface Entrance {
  readonly state: string;
  readonly proxy: string;
  readonly publicHost: string;
  readonly balancerHost?: string;
}

export const memberCount = 3;
const clusterFile = "cluster.toml";

export class JourneyCluster {
  readonly port: JourneyPort;

  constructor(port: JourneyPort) {
    this.port = port;
  }

  /** Resolves with all that it has printed. */
  async aether(line: string, expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await this.port.aether(line.split(" "));
    assert(code === expectedCode, `aether ${line} ended with ${code}:\n${stderr}${stdout}`);
    return stderr + stdout;
  }

  async json<Answer>(line: string): Promise<Answer> {
    const { code, stdout, stderr } = await this.port.aether([...line.split(" "), "-o", "json"]);
    assert(code === 0, `aether ${line} ended with ${code}:\n${stderr}${stdout}`);
    return JSON.parse(stdout) as Answer;
  }

  eventually<Result>(attempt: () => Promise<Result>, withinMs = this.port.patienceMs, pauseMs = 3_000): Promise<Result> {
    return eventually(withinMs, pauseMs, attempt);
  }

  readFile(name: string): string {
    return readFileSync(join(this.port.folder, name), "utf8");
  }

  writeFile(name: string, text: string): void {
    writeFileSync(join(this.port.folder, name), text, { mode: 0o600 });
  }

  /** Writes a new cluster file. */
  async init(provider: CloudName): Promise<void> {
    const { folder, cluster } = this.port;
    // The old file stays until the new one is written, because the clean-up after an interruption needs one.
    await this.aether(`cluster init new.toml --provider ${provider} --name ${cluster}`);
    renameSync(join(folder, "new.toml"), join(folder, clusterFile));
    for (const [key, value] of Object.entries(this.port.cloudKeys)) this.setKey(key, value);
  }

  /** A key that the file has neither set nor as a comment is one of `[cloud]`. */
  setKey(key: string, value: string | boolean): void {
    const line = new RegExp(`^(# )?${key} = .*$`, "m");
    const text = this.readFile(clusterFile);
    const assignment = `${key} = ${JSON.stringify(value)}`;
    const edited = line.test(text) ? text.replace(line, () => assignment) : text.replace("[cloud]\n", `$&${assignment}\n`);
    this.writeFile(clusterFile, edited);
  }

  async applyKey(key: string, value: string | boolean): Promise<void> {
    this.setKey(key, value);
    await this.aether(`cluster apply ${clusterFile} --yes`);
  }

  async applyFile(text: string): Promise<void> {
    this.writeFile(clusterFile, text);
    await this.aether(`cluster apply ${clusterFile} --yes`);
  }

  /** The nodes that are no members. */
  async listAgents(): Promise<readonly string[]> {
    const { nodes } = await this.json<{ nodes: { name: string; roles: string[]; left: boolean }[] }>("node list");
    return nodes.filter(({ roles, left }) => !roles.includes("member") && !left).map(({ name }) => name);
  }

  /** The database's volumes share one cloud disk. */
  async findDatabase(): Promise<{ readonly node: string; readonly location: string }> {
    const { volumes } = await this.json<{ volumes: { node: string; driver: string; location: string }[] }>("volume list");
    assert(volumes[0]?.driver === "cloud", "the database is on no cloud disk");
    return volumes[0];
  }

  async listMembers(): Promise<readonly MemberView[]> {
    const { members } = await this.json<StatusView>("cluster status");
    return members.filter(({ duty }) => duty === "on-duty");
  }

  /** The member that has the database's volumes, and the two others. A leader comes first, because its loss is the harder case. */
  async findMembers(): Promise<{ readonly database: MemberView; readonly others: readonly [MemberView, MemberView] }> {
    const { node } = await this.findDatabase();
    const members = await this.listMembers();
    const database = members.find(({ name }) => name === node);
    const [first, second] = members.filter((member) => member !== database);
    assert(database && first && second, "the cluster lacks a member, or the database is on none");
    return { database, others: second.role === "leader" ? [second, first] : [first, second] };
  }

  async deleteMachines(members: readonly MemberView[]): Promise<void> {
    await Promise.all(members.map(({ machine }) => this.port.deleteMachine(machine?.id ?? "")));
  }

  /** Waits until each member has an entrance that serves with HAProxy, and no other entrance is left. */
  awaitEntrances(): Promise<readonly Entrance[]> {
    return this.eventually(async () => {
      const { entrances } = await this.json<{ entrances: Entrance[] }>("ingress list");
      const states = entrances.map(({ state, proxy }) => `${state} ${proxy}`);
      assert.deepEqual(states, Array<string>(memberCount).fill("serving haproxy"));
      return entrances;
    });
  }

  /** What helps to understand a failed step. */
  async describe(): Promise<string> {
    const commands = ["cluster status", "health", "network", "ingress list", "workload list", "volume list", "why db", "why web"];
    const answers = commands.map(async (line) => {
      const { stdout, stderr } = await this.port.aether(line.split(" "));
      return `$ aether ${line}\n${stdout}${stderr}`;
    });
    return (await Promise.all(answers)).join("\n");
  }
}
