/** The life of secrets on a real cluster. Every value begins with `planted`, which the last tests look for everywhere. */
import { execFileSync, spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { lstatSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { FakeVault } from "@aether/cloud/internal/testing/vault/fake";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { SecretListed, SecretShown } from "@aether/core/internal/workloads/secret/routes";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { textIn } from "@aether/system/internal/read-or-empty";
import { clusterFolder } from "../../base/home/home.ts";
import { localAgentProvider } from "../../base/provider/local-cluster.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { withApi } from "../../testing/with-api.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n[raft]\ntick_ms = 25\n`;
const patiently = { timeout: 60_000, interval: 100 };
const long = { timeout: 180_000 };
const operator = new Operator("local", toml);
const heir = new Operator("local", toml);
const values = new Array<string | Buffer>();
const printed: string[] = [];
const keystore = Buffer.concat([Buffer.from("planted"), Buffer.from([0, 0xff, 0xfe, 0x0a])]);
const repository = join(operator.clusterFolder, "nodes/n1/data/backup.git");
let vault: FakeVault;

async function aether(code: number, ...words: string[]): Promise<string> {
  const ended = await operator.run(...words);
  printed.push(ended.stdout, ended.stderr);
  expectExit(ended, code);
  return ended.stdout + ended.stderr;
}
const json = async <A>(...words: string[]) => JSON.parse(await aether(0, ...words, "-o", "json")) as A;

function set(name: string, value: string | Buffer, ...flags: string[]): Promise<string> {
  values.push(value);
  writeFileSync(join(operator.folder, "value"), value);
  return aether(0, "secret", "set", name, `@${join(operator.folder, "value")}`, ...flags);
}

/** It notes its variable and its file at each start and each SIGHUP, outside the cluster's folders. */
function run(name: string, keys: string, ...flags: string[]): Promise<string> {
  const note = `note() { echo "$1 $WORD$(cat word)" >>${join(operator.folder, name)}; }`;
  const command = ["sh", "-c", `${note}; trap 'note hup' HUP; note start; while :; do sleep 300 & wait $!; done`];
  writeFileSync(
    join(operator.folder, `${name}.toml`),
    `command = ${JSON.stringify(command)}\ncpu = 0.01\nmemory = "32MiB"\n${keys}\n`,
  );
  return aether(0, "run", join(operator.folder, `${name}.toml`), ...flags);
}
async function expectNotes(name: string, lines: readonly string[]): Promise<void> {
  await expect.poll(() => textIn(join(operator.folder, name)).trim().split("\n"), patiently).toEqual(lines);
}
async function get<A>(path: string): Promise<A> {
  const answer = await withApi(operator.home, (api) => api.call<A>("GET", path));
  printed.push(JSON.stringify(answer));
  return answer;
}
const historyOf = async (thing: string) => JSON.stringify(await get(`/v1/history/${thing}`));
const instance = async (name: string) => (await get<WorkloadShown>(`/v1/workloads/${name}`)).instances[0];
const taskFolder = async (name: string) =>
  join(operator.clusterFolder, "agents/n1/data/tasks", (await instance(name))?.placement ?? "");

async function killAgent(): Promise<void> {
  for (const { process } of operator.instances("agent-instances"))
    if (process !== null && signalProcess(process, "SIGKILL")) await awaitEnd(process, 30_000);
}
async function startAgent(): Promise<void> {
  const { compute } = localAgentProvider("local", clusterFolder(operator.home, "local"));
  for (const agent of await provider(compute.list(clusterLabels("local")))) await provider(compute.power(agent.id, "start"));
}

beforeAll(async () => {
  vault = await FakeVault.start();
  expectExit(await operator.bootstrap(), 0);
}, long.timeout);
afterAll(() => Promise.all([vault.close(), operator.dispose(), heir.dispose()]));

it("workloads get secrets as variables and as files in memory", long, async () => {
  await set("db/password", "planted-1\n");
  await set("store.p12", keystore);
  const files = '{ path = "word", content = "${secrets:db/password}" }, { path = "store", content = "${secrets:store.p12}" }';
  await Promise.all([
    run("web", 'environment = { WORD = "${secrets:db/password}" }\nrestart = { delay = "100ms" }'),
    run("proxy", `on_secret_change = "SIGHUP"\nfiles = [${files}]`),
  ]);
  for (const name of ["web", "proxy"]) await expectNotes(name, ["start planted-1"]);
  const store = realpathSync(join(await taskFolder("proxy"), "work/store"));
  expect([store, readFileSync(store)]).toEqual([expect.stringMatching(/^\/(?:run|dev\/shm)\/aether-[0-9a-f]+\//), keystore]);
});

it("a change restarts one and signals the other, also when the agent was away", long, async () => {
  await killAgent();
  expect(await set("db/password", "planted-2", "--detach")).toBe(
    "secret db/password is set (revision 2)\nnew files and SIGHUP: proxy\nrestarting: web\n",
  );
  await expect.poll(() => historyOf("secret/db/password"), patiently).toMatch(/SecretAnnounced[^]*SecretAnnounced/);
  await startAgent();
  await expectNotes("web", ["start planted-1", "start planted-2"]);
  await expectNotes("proxy", ["start planted-1", "hup planted-2"]);
  expect(await set("db/password", "planted-2")).toContain("has this value already");
});

it("an agent that restarts without members starts a crashed workload with what it had", long, async () => {
  const pid = Number.parseInt(textIn(join(await taskFolder("web"), "pid")), 10);
  await operator.killMember("n1");
  await killAgent();
  process.kill(-pid, "SIGKILL");
  await startAgent();
  await expectNotes("web", ["start planted-1", "start planted-2", "start planted-2"]);
  await aether(0, "cluster", "start");
});

it("a value comes from a pipe or a terminal, and never from the command line", long, async () => {
  const env = { PATH: process.env["PATH"], AETHER_HOME: operator.home };
  const piped = execFileSync(process.execPath, [builtCommand, "secret", "set", "typed", "-"], { env, input: "planted-3" });
  expect(String(piped)).toBe("secret typed is set (revision 1)\n");
  const terminal = spawn("script", ["-qec", `'${process.execPath}' '${builtCommand}' secret set typed -`, "/dev/null"], { env });
  let shown = "";
  terminal.stdout.on("data", (chunk: Buffer) => (shown += chunk.toString()));
  await expect.poll(() => shown, patiently).toContain("It is not shown");
  terminal.stdin.write("planted-x\u007F3\r");
  await once(terminal, "close");
  printed.push(shown);
  expect(shown).toContain("has this value already");
  expect(await aether(2, "secret", "set", "a", "planted", "planted")).toContain("not taken from the command line");
  expect(await aether(2, "secret", "set", "a", "@/dev/zero")).toContain("longer than 65536 bytes");
});

it("a secret in use is not removed, and the history of a removed one stays", long, async () => {
  expect(await aether(4, "secret", "remove", "db/password")).toContain("in use by workload proxy, workload web");
  await aether(0, "secret", "remove", "typed");
  const { history } = await json<SecretShown>("secret", "history", "typed");
  expect(history.map(({ action, by }) => `${action} ${by}`)).toEqual(["removed admin", "set admin"]);
  expect(await aether(0, "secret", "list")).toMatch(/^NAME .*\ndb\/password +ready .* proxy, web\nstore.p12 +ready .* proxy\n$/);
});

it("a tenant's person sets and sees only the tenant's secrets", long, async () => {
  const file = join(operator.folder, "ann.pem");
  await aether(0, "tenant", "set", "shop");
  await aether(0, "operator", "add", "ann", "--tenant", "shop", "--file", file);
  await aether(0, "context", "import", file, "--name", "ann");
  await set("db/password", "planted-shop", "--context", "ann");
  const { secrets } = await json<{ secrets: SecretListed[] }>("secret", "list", "--context", "ann");
  expect(secrets).toMatchObject([{ name: "db/password", revision: 1, changedBy: "ann@shop", usedBy: [] }]);
  await Promise.all([
    aether(3, "secret", "history", "store.p12", "--context", "ann"),
    // With the sealed values, a guess at an earlier one could be tested.
    aether(3, "cluster", "history", "secret/tenants/shop/db/password", "--context", "ann"),
  ]);
  await aether(0, "context", "use", "local");
  // A confined process could not write its notes.
  await run("till", `tenant = "shop"\nuser = "${process.getuid?.()}"\nenvironment = { WORD = "\${secrets:db/password}" }`);
  await expectNotes("till", ["start planted-shop"]);
});

it("a workload gets a field from Vault, restarts for a new version, and runs on while Vault is sealed", long, async () => {
  await vault.put("apps/db", { password: "planted-vault" });
  await set("vault/secret-id", vault.secretId);
  const flags = ["--prefix", "apps", "--url", `${vault.url}/`, "--role-id", vault.roleId, "--check-every", "1s"];
  await aether(0, "secret", "store", "set", "corp", ...flags);
  const elsewhere = ["--prefix", "other", "--url", "http://127.0.0.1:1", "--role-id", "other"];
  for (const name of ["corp", "second"])
    expect(await aether(2, "secret", "store", "set", name, ...elsewhere)).toContain("would get the --secret-id");
  expect(await aether(1, "secret", "store", "check", "corp", "apps/db#pin")).toContain("no JSON with that field");
  await run("api", 'environment = { WORD = "${secrets:apps/db#password}" }');
  await expectNotes("api", ["start planted-vault"]);
  await expect.poll(() => historyOf("secret-version/apps/db"), patiently).toContain("SecretVersionSeen");
  await vault.put("apps/db", { password: "planted-new" });
  await expectNotes("api", ["start planted-vault", "start planted-new"]);
  await vault.seal();
  await aether(0, "workload", "restart", "api", "--detach");
  await expect
    .poll(async () => (await instance("api"))?.message, patiently)
    .toMatch(/waits for its secrets: store corp: .* is sealed/);
  await expectNotes("api", ["start planted-vault", "start planted-new"]);
});

it("no value, encoded or hashed, is in an output, a command line, a backup or any file of the cluster", long, async () => {
  await aether(0, "backup", "trigger");
  for (const words of [
    ["events", "--from-index", "1"],
    ["workload", "show", "proxy"],
  ])
    await aether(0, ...words, "-o", "json");
  const files = readdirSync(operator.home, { recursive: true, encoding: "utf8" }).map((name) => join(operator.home, name));
  const gitObjects = execFileSync("git", ["-C", repository, "cat-file", "--batch-all-objects", "--batch"]);
  const commandLines = readdirSync("/proc")
    .filter(Number)
    .map((pid) => textIn(`/proc/${pid}/cmdline`));
  const places = new Map<string, Buffer>([
    ["outputs", Buffer.from(printed.join("\n"))],
    ["backup", gitObjects],
    ["command lines", Buffer.from(commandLines.filter((line) => line.includes(operator.folder)).join("\n"))],
    ...files.flatMap((file) =>
      lstatSync(file, { throwIfNoEntry: false })?.isFile() ? [[file, readFileSync(file)] as const] : [],
    ),
  ]);
  const needles = [...values, "planted-3", "planted-vault", "planted-new"].flatMap((value) => [
    Buffer.from(value).subarray(0, 7),
    Buffer.from(value).subarray(0, 6).toString("base64"),
    Buffer.from(value).subarray(0, 7).toString("hex"),
    hash("sha256", value),
  ]);
  expect([...places].flatMap(([place, bytes]) => (needles.some((needle) => bytes.includes(needle)) ? place : []))).toEqual([]);
  expect([gitObjects.includes('"sealed"'), printed.join().includes('"SecretSet"')]).toEqual([true, true]);
});

it(
  "a cluster with another cluster secret says that it cannot read the backup's secrets, and reseals them with the old one",
  long,
  async () => {
    const bootstrap = ["cluster", "bootstrap", "--config", heir.file, "--from-backup", repository];
    expectExit(await heir.run(...bootstrap), 4);
    const made = await heir.run(...bootstrap, "--without-secrets");
    expectExit(made, 0);
    expect(made.stderr).toContain("another cluster secret has sealed 4 secrets");
    expectExit(await heir.run("secret", "reseal", `@${join(heir.clusterFolder, "secret")}`), 1);
    expect((await heir.run("secret", "reseal", `@${join(operator.clusterFolder, "secret")}`)).stdout).toBe(
      "4 secrets resealed\n",
    );
    await expectNotes("till", ["start planted-shop", "start planted-shop"]);
  },
);
