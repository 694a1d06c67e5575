/** The values of a project on a real cluster. Each begins with `planted`. Its node need not run containers. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import { formatVariable } from "@aether/core/internal/workloads/file/env-lines";
import { afterAll, beforeAll, expect, it } from "vitest";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { projectWith } from "./testing/folder.ts";

const operator = new Operator(
  "local",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n',
);
const long = { timeout: 180_000 };
beforeAll(async () => expectExit(await operator.bootstrap(), 0), 180_000);
afterAll(() => operator.dispose());

async function aether(code: number, ...words: readonly string[]): Promise<string> {
  const ended = await operator.run(...words);
  expectExit(ended, code);
  return ended.stdout + ended.stderr;
}

/** Runs commands as a new person with these rights. */
async function addPerson(name: string, ...rights: readonly string[]) {
  const file = join(operator.folder, `${name}.pem`);
  await aether(0, "operator", "add", name, ...rights, "--file", file);
  const run = (...words: readonly string[]) => operator.begin(words, { AETHER_HOME: join(operator.folder, name) }).ended;
  expectExit(await run("context", "import", file), 0);
  return run;
}

it("a process gets a secret in its command and in its check, and a failed start does not name it", long, async () => {
  const file = join(operator.folder, "job.toml");
  writeFileSync(join(operator.folder, "value"), "planted-word");
  await aether(0, "secret", "set", "word", `@${join(operator.folder, "value")}`);
  writeFileSync(
    file,
    `name = "echo"
command = ["sh", "-c", 'printf %s "$0" >given; exec sleep 600', "\${secrets:word}"]
health.command = ["grep", "-qx", "\${secrets:word}", "given"]`,
  );
  expect(await aether(0, "run", file)).toContain("1 of 1 ready");
  expect(await aether(0, "exec", "echo", "--", "wc", "-c", "given")).toContain("12 given");

  writeFileSync(file, 'name = "lost"\ncommand = ["${secrets:word}"]');
  await aether(0, "run", file, "--detach");
  await expect.poll(() => aether(0, "workload", "show", "lost"), { timeout: 60_000, interval: 1_000 }).toContain("***");
  await aether(0, "workload", "stop", "lost");
});

it("all values of a project are stored at once, change with a release, and are read back by those who may", long, async () => {
  const variables: Record<string, string> = { LOG_LEVEL: "planted-info", KEY: 'planted\n"$x"\n', EMPTY: "", PORT: "8081" };
  for (let number = 0; number < 200; number++) variables[`V${number}`] = `planted-${number}`;
  const render = () => Object.entries(variables).map(([name, value]) => formatVariable(name, value));
  const image = `127.0.0.1:1/web@sha256:${"0".repeat(64)}`;
  const compose = `services:\n  web: { image: "${image}", env_file: .env, command: [serve, $V1], expose: [$PORT] }`;
  const folder = projectWith({ "compose.yaml": compose, ".env": render().join("") });
  const file = join(folder, "compose.yaml");
  expect(await aether(0, "deploy", file, "--detach")).toMatch(/the secrets shop\/.* are set/);
  expect(await aether(0, "deploy", file, "--detach")).not.toMatch(/the secret|release 2/);

  const printed = new EnvFiles({}, "compose");
  await expect.poll(async () => (await operator.run("secret", "env", "shop")).stdout, { timeout: 30_000 }).toContain("V199");
  printed.read((await operator.run("secret", "env", "shop")).stdout);
  expect(printed.plainVariables).toEqual(variables);

  variables["LOG_LEVEL"] = "planted-debug";
  writeFileSync(join(folder, ".env"), render().join(""));
  const plan = await aether(0, "deploy", file, "--dry-run", "--replace");
  expect(plan).toContain("the secret shop/LOG_LEVEL would get a new value with this release");
  expect(plan).not.toContain("planted");
  expect((await operator.run("secret", "get", "shop/LOG_LEVEL")).stdout).toBe("planted-info");
  expect(await aether(0, "apply", file, "--replace", "--detach", "--yes")).toContain("release 2 of web");
  expect((await operator.run("secret", "get", "shop/LOG_LEVEL")).stdout).toBe("planted-debug");
  await aether(0, "deploy", "rollback", "web.2", "--detach");
  await expect.poll(async () => (await operator.run("secret", "get", "shop/LOG_LEVEL")).stdout).toBe("planted-info");

  const viewer = await addPerson("auditor", "--role", "viewer");
  expect((await viewer("secret", "get", "shop/V1")).stderr).toContain("viewer");
  const pipeline = await addPerson("ci", "--app", "shop");
  expect((await pipeline("secret", "get", "shop/V1")).stdout).toBe("planted-1");
  expect(await pipeline("secret", "get", "word")).toMatchObject({ stdout: "", stderr: expect.stringContaining("word") });
  const history = await aether(0, "secret", "history", "shop/V1");
  expect(history).toMatch(/read +ci/);
  expect(history).not.toContain("auditor");

  await aether(0, "secret", "set", "dns/key", `@${join(folder, "compose.yaml")}`);
  expect((await operator.run("secret", "get", "dns/key")).stderr).toContain("members give it to nobody else");
});

it("an import sets the values that an imported blueprint names, and changes them without a release", long, async () => {
  const image = `127.0.0.1:1/web@sha256:${"0".repeat(64)}`;
  const compose = `name: blog\nservices:\n  web: { image: "${image}", environment: [MOTTO], command: [serve, $THEME] }`;
  const folder = projectWith({ "compose.yaml": compose, ".env": "MOTTO=planted-first\nTHEME=planted-dark\n" });
  const file = join(folder, "compose.yaml");
  await aether(0, "import", "compose", file);
  const named = readFileSync(join(folder, "blueprint.toml"), "utf8").match(/(?<=\$\{secrets:)[^}]+/g) ?? [];
  expect(named.toSorted()).toEqual(["blog/MOTTO", "blog/THEME"]);
  expect(await aether(0, "secret", "import", file)).toContain("blog has 2 secrets");
  expect((await operator.run("secret", "get", "blog/THEME")).stdout).toBe("planted-dark");

  writeFileSync(join(folder, ".env"), "MOTTO=planted-second\nTHEME=planted-dark\n");
  expect(await operator.json("secret", "import", file)).toMatchObject({
    secrets: [
      { name: "blog/THEME", outcome: "unchanged" },
      { name: "blog/MOTTO", outcome: "changed" },
    ],
  });
  expect((await operator.run("secret", "get", "blog/MOTTO")).stdout).toBe("planted-second");

  writeFileSync(join(folder, ".env"), "MOTTO=planted-third\n");
  expect(await aether(2, "secret", "import", file)).toContain("services.web.command uses a variable that is not set");
  expect((await operator.run("secret", "get", "blog/MOTTO")).stdout).toBe("planted-second");
});

it("no file of the member or its agent has a value, but the one that the process wrote", () => {
  const files = execFileSync("grep", ["-rlF", "planted", operator.clusterFolder], { encoding: "utf8" }).trim().split("\n");
  expect(files.map((path) => readFileSync(path, "utf8").slice(0, 200))).toEqual(["planted-word"]);
});
