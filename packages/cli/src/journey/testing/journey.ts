/** The guestbook's operator, on the cluster of `npm start`: a copy of the application's folder to edit, and the ways to harm the cluster. */
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { ProxyFolder } from "@aether/node/internal/agent/helper-process/proxy-folder";
import { DebianRoot } from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import { isAlive, parseProcess, signalGroup } from "@aether/node/internal/agent/workloads/runtime/processes";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { parse, stringify } from "smol-toml";
import { expect } from "vitest";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { textIn } from "@aether/system/internal/read-or-empty";
import { Operator } from "../../testing/operator.ts";
import { restartDaemon } from "../../testing/restart-daemon.ts";
import { guestbookFolder, postgresPrograms } from "./guestbook.ts";

type Table = Record<string, unknown>;

export class Journey {
  readonly operator = new Operator("local", clusterFileTemplate({ provider: "local", name: "local" }));
  readonly folder = join(this.operator.folder, "guestbook");
  readonly blueprint = join(this.folder, "blueprint.toml");

  async begin(): Promise<void> {
    cpSync(guestbookFolder, this.folder, { recursive: true });
    const build = "javac -d classes digest/Digest.java && jar -cfe digest.jar Digest -C classes .";
    execFileSync("sh", ["-c", build], { cwd: this.folder });
    const { uid, username } = userInfo();
    Object.assign(this.operator.env, { DB_USER: uid === 0 ? "nobody" : username, DB_PROGRAMS: postgresPrograms });
    await this.aether(`cluster bootstrap --config ${this.operator.file}`);
  }

  /** While a node is down, the cluster of another test would take its default address, and answer the visitor. */
  async moveEntrances(): Promise<void> {
    const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
    for (const n of [1, 2, 3]) await this.aether(`ingress open n${n} --address ${network}.${n}`);
  }

  /** Resolves with all that it has printed. */
  async aether(line: string, code = 0): Promise<string> {
    const { stdout, stderr, ...ended } = await this.operator.run(...line.split(" "));
    expect(ended.code, `aether ${line}\n${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }

  deploy = (flags = "--wait", code = 0): Promise<string> => this.aether(`deploy ${this.blueprint} ${flags}`.trim(), code);

  async setSecret(name: string, value: string): Promise<void> {
    writeFileSync(join(this.operator.folder, "secret"), value);
    await this.aether(`secret set guestbook/${name} @${join(this.operator.folder, "secret")}`);
  }

  editFile(path: string, from: string | RegExp, to: string): void {
    const text = readFileSync(join(this.folder, path), "utf8");
    expect(text).toMatch(from);
    writeFileSync(join(this.folder, path), text.replace(from, to));
  }

  /** Commits the application's folder. A git source has no environment, so the blueprint gets the values. */
  makeRepository(): Upstream {
    this.editFile("blueprint.toml", /\$\{env:DB_USER\}/g, this.operator.env["DB_USER"] ?? "");
    this.editFile("blueprint.toml", /\$\{env:DB_PROGRAMS\}/g, postgresPrograms);
    const repository = new Upstream(this.folder);
    repository.commit("The guestbook");
    return repository;
  }

  /** Sets keys of a service or job in the blueprint. */
  editBlueprint(name: string, keys: (now: Table) => Table): void {
    const blueprint = parse(readFileSync(this.blueprint, "utf8")) as Record<"services" | "jobs", Table[]>;
    const found = [...blueprint.services, ...blueprint.jobs].find((one) => one["name"] === name)!;
    Object.assign(found, keys(found));
    writeFileSync(this.blueprint, stringify(blueprint));
  }

  /** The node of a workload's first instance, as the instance itself knows it. */
  nodeOf = async (workload: string): Promise<string> => (await this.aether(`exec ${workload} -- printenv AETHER_NODE`)).trim();

  async entranceOf(node: string): Promise<string> {
    const { entrances } = await this.operator.json<{ entrances: EntranceShown[] }>("ingress", "list");
    return entrances.find((one) => one.node === node)?.url ?? "";
  }

  leader = async (): Promise<string> => (await this.operator.json<{ leader: string }>("cluster", "status")).leader;

  /** The API's last exceptions with their times, which tell the service that has failed it. */
  readApiErrors(): string {
    const logs = globSync(join(this.#dataOf("*"), "tasks", "api-r*", "output.log")).map((file) => textIn(file));
    const errors = logs.flatMap((log) => log.split(/(?=^\[[^\]]+\] ERROR)/m).slice(1));
    return errors
      .map((error) =>
        error
          .split("\n")
          .filter((line) => /\] ERROR|^[\w.]+(?:Error|Disconnected)\b/.test(line))
          .join(" "),
      )
      .toSorted()
      .slice(-3)
      .join("\n");
  }

  killProxy(node: string): void {
    const guard = new ProxyFolder(this.#dataOf(node)).leaderOf("proxy");
    expect(isAlive(guard)).toBe(true);
    signalGroup(guard, "SIGKILL");
  }

  /** All that run of this service, with their children. */
  killInstances(service: string): void {
    const files = globSync(join(this.#dataOf("*"), "tasks", `${service}-r*`, "pid"));
    const running = files.map((file) => parseProcess(textIn(file))).filter(isAlive);
    expect(running).not.toEqual([]);
    for (const target of running) signalGroup(target, "SIGKILL");
  }

  /** Gives the node's agent a folder for its host's disk, and the right to change that. Its reboot fails. */
  async giveDisk(node: string, repository: string): Promise<DebianRoot> {
    const root = new DebianRoot(join(this.operator.folder, "disks", node), repository);
    await restartDaemon(this.operator, "agent-instances", node, { AETHER_ROOT: root.path, AETHER_REBOOT: "/bin/false" });
    return root;
  }

  #dataOf = (node: string): string => join(this.operator.clusterFolder, "agents", node, "data");
}
