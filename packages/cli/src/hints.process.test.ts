/** Brings about refusals on a real cluster, types each hint as it is printed, and then sees the refused command succeed. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "./testing/operator.ts";

const operator = new Operator("hints", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const at = (name: string): string => join(operator.folder, name);

async function aether(line: string): Promise<string> {
  const { code, stdout, stderr } = await operator.run(...line.split(" "));
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  return stderr + stdout;
}

/** Runs the last command that the text suggests, and gives that command. */
async function followHint(text: string): Promise<string> {
  const hinted = [...text.replaceAll(/\s+/g, " ").matchAll(/aether ([^;,()]+)/g)].at(-1)?.[1]?.trim() ?? text;
  await aether(hinted);
  return hinted;
}

async function refusalOf(line: string): Promise<string> {
  const { code, stderr } = await operator.run(...line.split(" "));
  expect(code, line).not.toBe(0);
  return stderr;
}

async function succeedsAfterHint(line: string): Promise<string> {
  const hinted = await followHint(await refusalOf(line));
  await aether(line);
  return hinted;
}

function blueprint(name: string, keys: string): string {
  const service = `name = "db"\ncommand = "exec sleep 600"\ncpu = 0.01\nmemory = "64MiB"\ndeployment.healthy_for = "0s"`;
  writeFileSync(
    at(`${name}.toml`),
    `name = "${name}"\n[[services]]\n${service}\nvolumes = [{ name = "data", path = "data", size = "1MiB" }]\n${keys}\n`,
  );
  return at(`${name}.toml`);
}

beforeAll(async () => {
  await aether(`cluster bootstrap --config ${operator.file}`);
  await aether("cluster scale --agents 1");
  makeQuickRepository(at("repository"), "password");
  writeFileSync(at("password"), "password");
  await aether(`secret set restic @${at("password")}`);
  await aether(`deploy ${blueprint("shop", "instances = 3\nmin_available = 2")}`);
  const backup = `backup = { repository = "${at("repository")}", password = "\${secrets:restic}", exclude = ["data/cache"] }`;
  await aether(`deploy ${blueprint("blog", backup)}`);
}, 180_000);
afterAll(() => operator.dispose());

describe("the hints of two applications that both have a db", { timeout: 180_000 }, () => {
  const fileOf = (name: string): string => join(operator.clusterFolder, "agents/a1/data/volumes/blog-db.0.data", name);

  it("lead to the removal of one instance's volume, and to the restart of another", async () => {
    expect(await succeedsAfterHint("volume remove shop/db.2.data --yes")).toBe("workload stop shop/db.2");
    expect(await succeedsAfterHint("workload restart shop/db.1")).toBe("workload start shop/db.2");
  });

  it("lead from scaling to 0 to a stop, and from there to a restart", async () => {
    expect(await followHint(await refusalOf("app scale shop/db --instances 0"))).toBe("app stop shop/db");
    expect(await succeedsAfterHint("app restart shop")).toBe("app start shop");
    expect(await followHint(await aether("workload stop blog/db"))).toBe("app start blog/db");
  });

  it("lead to an empty start, and back", async () => {
    writeFileSync(fileOf("rows"), "one");
    const line = "workload start blog/db.0 --empty";
    const [flag] = /--confirm-volume\s+[^\s;]+/.exec(await refusalOf(line)) ?? [];
    const printed = await aether(`${line} ${flag?.replace(/\s+/, " ")}`);
    expect(() => readFileSync(fileOf("rows"))).toThrow("ENOENT");
    await aether(`${/aether (volume restore \S+ --undo)/.exec(printed)?.[1]} --yes`);
    expect(readFileSync(fileOf("rows"), "utf8")).toBe("one");
  });

  it.skipIf(pathOf("restic") === undefined)("lead from a wrong path to the files of a backup", async () => {
    mkdirSync(fileOf("cache"));
    writeFileSync(fileOf("rows"), "one");
    await aether("volume backup create blog/db.0.data");
    writeFileSync(fileOf("rows"), "two");
    const listing = await followHint(await refusalOf(`volume restore blog/db.0.data --path row --to ${at("here")}`));
    expect(await aether(listing)).toMatch(/file .* rows\nexcluded .* cache/);
    await aether(`volume restore blog/db.0.data --path rows --to ${at("here")}`);
    await aether("volume restore blog/db.0.data --path rows --yes");
    expect([at("here"), fileOf("rows")].map((file) => readFileSync(file, "utf8"))).toEqual(["one", "one"]);
  });
});
