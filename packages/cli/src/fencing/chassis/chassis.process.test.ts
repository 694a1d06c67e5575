/** The commands and the bundled drivers, on a real cluster of one member with its agent. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { FakeOneView } from "@aether/node/internal/fencing/chassis/testing/fake-oneview";
import { FakeRedfish } from "@aether/node/internal/fencing/devices/redfish/testing/fake-redfish";
import { Operator } from "../../testing/operator.ts";

const toml = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const operator = new Operator("local", toml.replace("size = 3", "size = 1"));
const oneView = new FakeOneView();
const bmc = new FakeRedfish();

async function aether(line: string, code = 0): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}

beforeAll(async () => {
  oneView.taskPolls = 1;
  await Promise.all([oneView.listen(), bmc.listen(), aether(`cluster bootstrap --config ${operator.file}`)]);
  for (const folder of ["chassis", "bmc"]) {
    mkdirSync(join(operator.home, "secrets", folder), { recursive: true });
    writeFileSync(join(operator.home, "secrets", folder, "password"), `${bmc.password}\n`);
  }
}, 200_000);
afterAll(async () => {
  await operator.dispose();
  for (const fake of [oneView, bmc]) fake.close();
});

it("declares a chassis, gives its slots VLANs, and reads a node's power through it", { timeout: 240_000 }, async () => {
  expect(await aether("machine chassis set c1 --password hunter2", 2)).not.toContain("hunter2");
  expect(await aether(`machine chassis set c1 --ca ${operator.file}`, 2)).toContain("holds no certificate");
  const refused = await aether(`machine chassis set c1 --vendor hpe --url ${oneView.url} --user aether --ports tenants-1`, 1);
  expect(oneView.calls).toEqual([]);
  await aether(/aether (machine chassis set c1 --fingerprint \S+)/.exec(refused)?.[1] ?? refused);
  expect(await aether("machine chassis set c1 --url https://127.0.0.1:1", 2)).toContain("would get the --password");

  await aether("tenant set shop --vlan 30");
  await aether("node label n1 chassis=c1 slot=2");
  expect(await aether("machine chassis vlan add c1 20 shop --slots 1-2")).toMatch(/2 +n1 +on +20, 30 +10/);
  expect(await aether("machine chassis vlan remove c1 10,20 --slots 2")).toContain("keeps VLAN 10, which Aether did not add");
  expect([oneView.vlansOf(1, 1).join(), oneView.vlansOf(2, 1).join()]).toEqual(["10,20,30", "10,30"]);
  await aether("machine chassis vlan add c1 99 --slots 1-2", 1);
  expect(await aether("machine chassis show c1")).toContain("slot 1-2: VLAN 99: OneView has 0 such networks");
  expect(await aether("machine chassis list")).toMatch(/c1 +hpe +failed +2/);

  const file = join(operator.folder, "n1.toml");
  const access = Object.entries(bmc.access).map(([key, value]) => `${key} = "${value}"`);
  writeFileSync(file, `levels = [{ type = "chassis" }, { type = "redfish", ${access.join(", ")} }]`);
  expect(await aether(`fence levels n1 ${file}`)).toMatch(/bay\s+2\s+has\s+powerState\s+On[^]*has\s+PowerState\s+On/);
  await aether("machine chassis remove c1 --force");
  await expect.poll(() => oneView.sessions.size + bmc.sessions.size).toBe(0);
});
