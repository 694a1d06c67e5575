/** Machines of a cloud are replaced and deleted under a database, which must keep its rows. */
import { appendFileSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws, hetzner } from "../../testing/cloud-vendors.ts";
import { declineDefaults, useLocalVolumes } from "../../testing/decline-defaults.ts";

const withinMinute = { timeout: 60_000, interval: 2_000 };

async function openStage(size: number) {
  const stage = await CloudStage.open("prod", size, hetzner);
  onTestFinished(() => stage.dispose());
  const { file } = stage.operator;
  const at = (name: string): string => join(dirname(file), name);
  const edit = (from: RegExp, to: string) => writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
  edit(/^heal_after.*/m, 'heal_after = "off"');
  writeFileSync(file, `${declineDefaults(readFileSync(file, "utf8"))}\n[members]\nagents = true\nentrances = false\n`);
  useLocalVolumes(file);
  /** All output, in one line. With `code` null, any exit code will do. */
  const aether = async (line: string, code: number | null = 0): Promise<string> => {
    const ended = await stage.run(...line.split(" "));
    const output = ended.stdout + ended.stderr;
    if (code !== null) expect(ended.code, `aether ${line}\n${output}`).toBe(code);
    return output.replaceAll(/\s+/g, " ");
  };
  const runDatabase = async (pool: string, backup = ""): Promise<void> => {
    const head = `name = "db"\ncommand = "exec sleep 900"\ncpu = 0.01\nmemory = "64MiB"\npool = "${pool}"`;
    writeFileSync(at("db.toml"), `${head}\n[[volumes]]\nname = "data"\npath = "data"\nsize = "1MiB"\n${backup}`);
    await aether(`run ${at("db.toml")}`);
    await aether("exec db -- touch data/rows");
  };
  const nodeOfVolume = async () => (await stage.json<{ node: string }>("volume", "show", "db.0.data")).node;
  const machineOf = (node: string): string =>
    String([...stage.vendor.fake.servers.values()].find(({ labels }) => labels["aether-node"] === node)?.id);
  // A process keeps its volume's first path, which here lies in the folder of a deleted machine. So the test reads the disk.
  const expectRows = async (): Promise<void> => {
    const { root } = stage.room.machines.get(machineOf(await nodeOfVolume())) ?? expect.unreachable();
    expect(globSync("var/lib/*/volumes/db.0.data/rows", { cwd: root })).toHaveLength(1);
  };
  return { machineOf, stage, file, at, edit, aether, runDatabase, expectRows, nodeOfVolume };
}

it("all three members move to a larger size, and the context follows them", { timeout: 420_000 }, async () => {
  const { stage, file, edit, aether, runDatabase, expectRows, nodeOfVolume } = await openStage(3);
  await aether(`cluster bootstrap ${file}`);
  const firstMachines = stage.vendor.living();
  await runDatabase("default");
  await aether("volume migrate db.0.data --yes");
  const refusal = await aether(`node replace ${await nodeOfVolume()} --yes`, 4);
  expect(refusal).toContain("aether volume remove db.0.data --kept-copy");
  expect(refusal).not.toContain("--confirm-volume");
  await aether("volume remove db.0.data --kept-copy --yes");

  edit(/^instance_type.*/m, 'instance_type = "cx99"');
  await aether(`cluster apply ${file} --yes`);
  expect(await aether("node replace n1 --yes", 4)).toContain("a new machine would fail");
  edit(/cx99/, "cx43");
  await aether(`cluster apply ${file} --yes`);
  await aether("node replace n1 --yes --timeout 1s", 5);
  for (const node of ["n1", "n2", "n3"])
    expect(await aether(`node replace ${node} --yes --timeout 90s`)).toContain(`${node} is on duty on a new machine: cx43`);

  await expectRows();
  expect(stage.vendor.living().filter((id) => firstMachines.includes(id))).toEqual([]);
  expect(stage.vendor.fake.made).toHaveLength(6);
  expect(await aether("cluster status")).toContain("3 of 3 voters answer");
});

it("a pool's database outlives a replaced and a deleted machine", { timeout: 420_000 }, async () => {
  const { stage, file, at, edit, aether, runDatabase, expectRows, nodeOfVolume, machineOf } = await openStage(1);
  appendFileSync(file, '\n[[pools]]\nname = "data"\ninstance_type = "cax21"\n');
  expect(await aether(`cloud check ${file}`, 1)).toContain("pool data: the processor");
  edit(/"cax21"\n$/, '"cx53"\n');
  await aether(`cluster bootstrap ${file}`);
  expect(await aether("node replace n1 --yes", 4)).toContain("aether cluster scale --members 3");
  expect(await aether("cluster scale --agents 2 --pool data")).toContain("cost of 2 agents on cx53");
  mkdirSync(at("repository"));
  writeFileSync(at("password"), "a-password");
  await aether(`secret set backup/password @${at("password")}`);
  await runDatabase("data", `[backup]\nrepository = "${at("repository")}"\npassword = "\${secrets:backup/password}"`);
  await aether("volume backup create db.0.data");
  expect(await aether(`node replace ${await nodeOfVolume()} --yes --timeout 60s`)).toContain("on a new machine: cx53");
  await expectRows();

  const node = await nodeOfVolume();
  stage.vendor.vanish(machineOf(node));
  await expect.poll(() => aether("node list"), withinMinute).toContain("machine deleted");
  for (const line of ["cluster status", `node show ${node}`, "why db", "health"]) {
    await expect
      .poll(() => aether(line, null), { timeout: 15_000, interval: 3_000 })
      .toContain(`the machine of ${node} was deleted`);
    const output = await aether(line, null);
    expect(output).toContain(`aether node recover ${node}`);
    expect(output).not.toMatch(/node power|fence start/);
  }

  edit(/^heal_after.*/m, 'heal_after = "10s"');
  await aether(`cluster apply ${file} --yes`);
  await expect.poll(() => aether("cluster status"), withinMinute).toContain("machines of pool data: 2 enrolled");
  await expect.poll(() => aether("why db", null), withinMinute).toContain("is lost: the machine of");
  await expect.poll(() => aether(`fence show ${node}`), withinMinute).toContain("another host has its name");
  expect(await aether("volume list")).toMatch(/db\.0\.data .* lost /);
  expect(await aether("health", null)).toMatch(new RegExp(`critical[^]*is lost[^]*aether node recover ${node}`));
  expect(await aether(`node recover ${node} --yes`)).toContain(`1 of 1 volumes of ${node} are back`);
  expect(await aether("volume list")).not.toContain("lost");
  await expectRows();
});

it("members on spot machines get a warning that stops nothing", { timeout: 60_000 }, async () => {
  const stage = await CloudStage.open("prod", 3, aws);
  onTestFinished(() => stage.dispose());
  const { file } = stage.operator;
  writeFileSync(file, readFileSync(file, "utf8").replace(/^\[cloud\]$/m, "[cloud]\nspot = true"));
  expect(await stage.run("cloud", "check", file)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/spot machines +warning/),
  });
  expect(await stage.bootstrap("--dry-run")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("members are on spot machines"),
  });
});
