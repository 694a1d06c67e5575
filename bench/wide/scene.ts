/**
 * A local cluster of three nodes, and the files of its operator. At size N it has N applications, scheduled workloads and secrets, a git
 * repository with N more applications, and two volumes with 10 N files of 10 KiB. Only three instances run, so that the agents do not
 * compete with what is measured.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import type { Api } from "@aether/cli/internal/base/context/api";
import { Operator, type Ended } from "@aether/cli/internal/testing/operator";

export const operator = new Operator(
  "wide",
  '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[members]\nagents = true\n',
);
export const assistantEnv = { HOME: operator.folder, AETHER_HOME: join(operator.folder, "assistant") };

export const runLine = (line: string, env = {}): Promise<Ended> => operator.begin(line.split(" "), env, operator.folder).ended;
export const runScript = (script: string) =>
  promisify(execFile)("sh", ["-ec", script], { cwd: operator.folder, maxBuffer: Infinity });

async function prepare(line: string, env = {}): Promise<void> {
  const { code, stderr } = await runLine(line, env);
  if (code !== 0) throw new Error(`aether ${line} ended with ${code}: ${stderr}`);
}

function write(name: string, content: string | Buffer): void {
  const path = join(operator.folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

const sleeps = 'command = ["sleep", "9999"]\n';
const serves = `command = ["${process.execPath}", "-e", "http.createServer((_, answer) => answer.end()).listen(process.env.PORT)"]\n`;
const hasVolume = 'volumes = [{ name = "data", path = "data" }]\n';
const backsUp = `backup = { repository = "${join(operator.folder, "backups")}", password = "\${secrets:restic}" }\n`;

const blueprint = (name: string, keys: string): string =>
  `name = "${name}"\n[[services]]\nname = "web"\n${keys}environment.VERSION = "1"\n`;
const routed = (name: string, keys: string): string => blueprint(name, `${keys}routes = [{ host = "${name}.example.com" }]\n`);
const idle = (name: string): string => routed(name, `${sleeps}instances = 0\n`);

export async function startScene(): Promise<void> {
  write("password", "a password for the benchmark");
  write("shop.toml", routed("shop", serves));
  write("notes.toml", blueprint("notes", sleeps + hasVolume + backsUp));
  write("db.toml", sleeps + hasVolume + backsUp);
  write("sleeper.toml", sleeps);
  write("proposed.toml", blueprint("proposed", sleeps));
  write("compose.yaml", "services:\n  web:\n    image: nginx:1.27\n");
  await runScript("mkdir backups && git init -q -b main repository && restic init -q -r by-hand-repository -p password");
  await operator.succeed("cluster", "bootstrap", operator.file);
  await prepare("operator add assistant --propose --program --file assistant.access");
  await prepare("context import assistant.access", assistantEnv);
  await prepare("secret set restic @password");
  await prepare("apply shop.toml notes.toml db.toml --yes");
}

export async function growTo(size: number, api: Api): Promise<void> {
  for (let n = 0; n < size; n++) {
    write(`files/app-${n}.toml`, idle(`app-${n}`));
    write(`files/job-${n}.toml`, 'command = ["true"]\nschedule = "0 0 29 2 *"\ntimeout = "1m"\n');
    write(`repository/git-${n}.toml`, idle(`git-${n}`));
    await api.call("PUT", `/v1/secrets/secret-${n}`, { body: { base64: btoa(`value-${n}`) } });
  }
  for (let n = 0; n < 10 * size; n++) write(`data/${n % 10}/${n}`, randomBytes(10 * 1024));
  await prepare("apply files --yes");
  await prepare("workload cp data db:data");
  await prepare("workload cp data notes/web:data");
}
