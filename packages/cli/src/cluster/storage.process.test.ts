/** A volume at a chosen place, with an owner, a reader, a larger size and a renamed workload, on a local cluster. The tests build on each other. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { Operator } from "../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 200 };

describe("a volume at a location", { timeout: 180_000 }, () => {
  const operator = new Operator("storage", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  afterAll(() => operator.dispose());
  const disk = join(operator.folder, "ssd");
  const data = join(disk, "aether-volumes/db.0.data");
  const owner = process.getuid?.() === 0 ? 4_242 : process.getuid?.();
  const starts = () => readFileSync(join(data, "starts"), "utf8");
  async function aether(line: string, code = 0): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return (ended.stdout + ended.stderr).replaceAll(/\s+/g, " ");
  }
  function run(name: string, keys: string, flags = ""): Promise<string> {
    const head = `name = "${name}"\ncommand = 'echo ${name} >>data/starts; exec sleep 600'\ncpu = 0.01\nmemory = "16MiB"`;
    const file = join(operator.folder, `${name}.toml`);
    writeFileSync(file, `${head}\n[[volumes]]\nname = "data"\npath = "data"\nlocation = "${disk}"\n${keys}\n`);
    return aether(`run ${file}${flags}`);
  }

  it("waits until its disk is mounted, and gets its owner and mode", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 1");
    await run("db", `size = "1MiB"\nowner = "${owner}"\nmode = "750"`, " --detach");
    await expect.poll(() => aether("workload show db"), patiently).toContain("aether-volumes; mount the share or disk");
    mkdirSync(join(disk, "aether-volumes"), { recursive: true });
    await expect.poll(starts, patiently).toBe("db\n");
    expect(statSync(data)).toMatchObject({ uid: owner, mode: 0o40_750 });
  });

  it("is read by a second workload, which cannot write", async () => {
    await run("report", 'size = "1MiB"\nfrom = "db"\naccess = "read-only"');
    expect(await aether("exec report -- cat data/starts")).toBe("db ");
    expect(await aether("volume show db.0.data")).toContain(`location ${disk} writer db readers report.0.`);
    expect(await aether("exec report -- touch data/mine", 1)).toContain("Read-only file system");
  });

  it("goes to a renamed workload, and grows", async () => {
    await aether("workload stop db");
    await run("pg", 'size = "2MiB"\nfrom = "db"');
    await aether("workload remove db --purge --yes");
    await expect.poll(starts, patiently).toBe("db\npg\n");
    expect(await aether("volume list")).toMatch(/db.0.data a1 folder 2(\.0)? MiB in use/);
  });

  it("is rolled back under its new writer", async () => {
    await aether("workload remove report --purge --yes");
    await aether("volume snapshot db.0.data --name before");
    writeFileSync(join(data, "starts"), "damaged\n");
    await aether("volume restore db.0.data --snapshot before --yes");
    await expect.poll(starts, patiently).toBe("db\npg\npg\n");
  });

  it("is deleted with its last writer", async () => {
    await aether("workload remove pg --purge --volumes --yes");
    await expect.poll(() => readdirSync(join(disk, "aether-volumes")), patiently).toEqual([]);
  });
});
