/** The steps of docs/runbooks/bootstrap-from-backup.md, with an application that adds the path of each POST to a file and serves that file. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Operator } from "../../testing/operator.ts";

export const patiently = { timeout: 60_000, interval: 500 };
export const repositoryPassword = "tuna";

const server = `const fs = require("fs");
fs.appendFileSync("data/rows", "");
require("http").createServer((request, response) => {
  if (request.method === "POST") fs.appendFileSync("data/rows", request.url);
  response.end("rows: " + fs.readFileSync("data/rows"));
}).listen(process.env.PORT, process.env.AETHER_HOST);`;

/** `node` and `repository` are paths on the cluster's machines. Without `repository` the application has no backup policy. */
export async function deployNotes(operator: Operator, node: string, repository?: string): Promise<void> {
  const passwordFile = join(operator.folder, "password");
  writeFileSync(passwordFile, repositoryPassword);
  if (repository !== undefined) await operator.succeed("secret", "set", "backup/password", `@${passwordFile}`);
  const policy = `backup = { repository = "${repository}", password = "\${secrets:backup/password}" }`;
  const blueprint = join(operator.folder, "notes.toml");
  writeFileSync(
    blueprint,
    `name = "notes"
deployment = { healthy_for = "0s", observe = "0s" }
${repository === undefined ? "" : policy}
volumes = [{ name = "uploads", size = "8MiB" }]
[[services]]
name = "web"
command = ${JSON.stringify([node, "-e", server])}
instances = 1
cpu = 0.2
memory = "128MiB"
health = { path = "/", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "*" }]
volumes = [{ name = "data", path = "data", size = "8MiB" }, { name = "uploads", path = "uploads" }]
`,
  );
  await operator.succeed("deploy", blueprint, "--wait", "--timeout", "90s");
}

/** Backs up the volumes and the cluster. Returns the path of a copy of the cluster's backups. */
export async function backUpAll(operator: Operator): Promise<string> {
  await createBackups(operator);
  return downloadBackups(operator);
}

export async function createBackups(operator: Operator): Promise<void> {
  await operator.succeed("app", "backup", "create", "notes", "--timeout", "90s");
  await operator.succeed("backup", "create");
}

export async function downloadBackups(operator: Operator): Promise<string> {
  const copy = join(operator.folder, "copy.git");
  await operator.succeed("backup", "download", copy);
  return copy;
}

/** Returns the line for the new cluster's file that the command prints. */
export async function destroyAndKeepSecret(operator: Operator, ...flags: readonly string[]): Promise<string> {
  const { stderr } = await operator.succeed("cluster", "destroy", operator.cluster, "--yes", "--volumes", ...flags);
  return /cluster_secret = ".*"/.exec(stderr)?.[0] ?? expect.unreachable(stderr);
}

/** Returns what the bootstrap prints. */
export async function rebuild(operator: Operator, copy: string, secretLine: string): Promise<string> {
  writeFileSync(
    operator.file,
    readFileSync(operator.file, "utf8").replace(/^\[security\]$/m, () => `[security]\n${secretLine}`),
  );
  const { stdout, stderr } = await operator.succeed("cluster", "bootstrap", operator.file, "--from-backup", copy);
  expect(stderr).not.toContain("could not read");
  expect(stdout).toMatch(/not as in the backup:\n.*\n +aether app restore notes\n +all people but you/);
  return stdout;
}

/** Until the restore the instance must wait, although a node has the name of the one that had its data. */
export async function restoreNotes(operator: Operator): Promise<void> {
  await expect
    .poll(async () => (await operator.run("workload", "show", "web")).stdout, patiently)
    .toMatch(/the data of volume \S+ is missing/);
  await operator.succeed("app", "restore", "notes", "--yes", "--timeout", "90s");
}
