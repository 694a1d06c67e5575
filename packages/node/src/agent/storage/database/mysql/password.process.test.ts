import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { execute } from "../../../workloads/runtime/execution.ts";
import type { Server } from "../engine.ts";
import { mysql } from "./engine.ts";

const programs = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-mysql/bin");
const password = String.raw`it's \ "é"; #`;

it.skipIf(!existsSync(programs))("a new password in MySQL is set by root or by the user itself, and no log has it", async () => {
  const home = mkdtempSync(join(tmpdir(), "mysql-"));
  const folder = join(home, "data");
  const options = [
    "--no-defaults",
    "--user=root",
    `--datadir=${folder}`,
    "--innodb-redo-log-capacity=8M",
    `--log-error=${home}/errors`,
  ];
  execFileSync(join(programs, "mysqld"), [...options, "--initialize-insecure"]);
  writeFileSync(
    join(home, "first.sql"),
    "CREATE USER shop IDENTIFIED BY 'first';\nALTER USER root@localhost IDENTIFIED BY 'top';\n",
  );
  const logged = ["--general-log", `--general-log-file=${home}/log`, `--init-file=${home}/first.sql`];
  const command = ["mysqld", ...options, ...logged, "--skip-networking", "--mysqlx=OFF", `--socket=${home}/socket`];
  const exec: Server["exec"] = (words) => execute({ command: words, environment: { PATH: `${programs}:/bin` }, cwd: "/" });
  const running = await exec(command);
  onTestFinished(async () => {
    running.kill();
    await running.exited;
    rmSync(home, { recursive: true });
  });
  const database = { engine: "mysql", version: "9.0", path: "" } as const;
  const server = { database, folder: { onNode: folder, inside: folder }, command, exec, signal: new AbortController().signal };
  const set = (variables: Record<string, string>, users: readonly string[]) =>
    mysql.setPassword({ ...server, environment: { MYSQL_USER: "shop", ...variables } }, users, password);

  await expect.poll(() => set({ MYSQL_PASSWORD: "first" }, ["shop"])).toBeNull();
  expect(await set({ MYSQL_PASSWORD: "first" }, ["shop"])).toContain("Access denied for user 'shop'");
  expect(await set({ MYSQL_PASSWORD: password }, ["shop"])).toBeNull();
  expect(await set({ MYSQL_ROOT_PASSWORD: "top" }, ["shop", "root"])).toBeNull();
  expect(await set({ MYSQL_ROOT_PASSWORD: password }, ["root"])).toBeNull();
  expect(readFileSync(join(home, "log"), "utf8")).not.toMatch(/it\\?'+s/);
});
