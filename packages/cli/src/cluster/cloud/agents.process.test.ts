/** Real agents on machines that are made of nothing but their user data. */
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { NodeAnswer } from "../../base/context/api.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { declineDefaults } from "../../testing/decline-defaults.ts";
import { Operator } from "../../testing/operator.ts";

it("a cluster in a cloud gets agents, gives one back, and leaves no machine behind", { timeout: 240_000 }, async () => {
  const there = await CloudStage.open("prod", 1, hetzner);
  onTestFinished(() => there.dispose());
  const { vendor, room } = there;
  expect(await there.bootstrap()).toMatchObject({ code: 0 });
  const grown = await there.run("cluster", "scale", "--agents", "4", "--timeout", "90s");
  expect(grown.stdout, grown.stderr).toBe("prod has 4 agents: added a1, a2, a3, a4\n");
  expect(grown.stderr).toMatch(/cost of 4 agents on cx23: some [\d.]+ EUR/);
  expect([vendor.living().length, vendor.targets?.()]).toEqual([5, 1]);

  const root = [...room.machines.values()].find(({ name }) => name.endsWith("a1"))?.root ?? "";
  const secret = readFileSync(join(root, "etc/aether/agent.env"), "utf8").trim().slice(-32);
  const { stdout: log } = await there.run("events", "-o", "json");
  expect([log.includes("AgentTokenCreated"), log.includes(secret)]).toEqual([true, false]);
  expect(await there.run("node", "revoke", "a1")).toMatchObject({
    code: 4,
    stderr: expect.stringContaining("deletes its cloud machine"),
  });
  expect(await there.json("cloud", "orphans")).toEqual({ orphans: [], resources: [], disks: [] });

  expect(await there.json("cluster", "scale", "--agents", "3")).toMatchObject({ agents: { count: 3, removed: ["a4"] } });
  expect(vendor.living()).toHaveLength(4);
  expect((await there.run("cluster", "status")).stdout).toContain("machines of agents: 3 enrolled");

  const switched = await there.run("node", "power", "a2", "off", "--yes");
  expect(switched.stdout, switched.stderr).toMatch(/hetzner\s+shows\s+machine\s+\d+\s+as\s+off/);

  // With no member to ask, three machines more than members are over the ceiling unless the journal counts them.
  expect(await there.run("cluster", "stop")).toMatchObject({ code: 0 });
  await recoverElsewhere([...room.machines.values()].find(({ name }) => name.endsWith("n1"))?.root ?? "", there.env);
  expect(await there.run("cluster", "destroy", "--yes", "--volumes")).toMatchObject({ code: 0 });
  expect([vendor.living(), vendor.violations()]).toEqual([[], []]);
});

it("a new member has its agent when the scaling ends", { timeout: 240_000 }, async () => {
  const there = await CloudStage.open("prod", 1, hetzner);
  onTestFinished(() => there.dispose());
  const { file } = there.operator;
  writeFileSync(file, `${declineDefaults(readFileSync(file, "utf8"))}\n[members]\nagents = true\nentrances = false\n`);
  expect(await there.bootstrap()).toMatchObject({ code: 0 });
  expect(await there.json("cluster", "scale", "--members", "2", "--timeout", "90s")).toMatchObject({ added: ["n2"] });
  const { nodes } = await there.json<{ nodes: readonly NodeAnswer[] }>("node", "list");
  expect(nodes.find(({ name }) => name === "n2")?.agent).toMatchObject({ duty: "on-duty", contact: "reachable" });
});

/** A successor, from a copy of the disk of the machine at `root`, names the agents' machines that it leaves behind. */
async function recoverElsewhere(root: string, env: Readonly<Record<string, string>>): Promise<void> {
  const rescuer = new Operator("prod", "");
  onTestFinished(() => rescuer.dispose());
  const notes = async (line: string, ...more: string[]) => {
    const { code, stderr } = await rescuer.begin([...line.split(" "), ...more], env).ended;
    expect(code, stderr).toBe(0);
    return stderr;
  };
  const [identity = expect.unreachable()] = globSync("var/**/identity.json", { cwd: root });
  const disk = join(dirname(rescuer.file), "disk");
  cpSync(join(root, dirname(identity)), disk, { recursive: true });
  await notes("cluster recover --from-member n1 --yes --data-dir", disk);
  await notes("node revoke a3 --yes");
  expect(await notes("cluster scale --agents 2")).toContain("are not deleted: a3\n");
  expect(await notes("cluster destroy --dry-run")).toContain("are not deleted: a1, a2, a3\n");
  await notes("cluster stop");
  expect(await notes("cluster destroy --yes --volumes")).toContain("are not deleted; see: aether cloud orphans");
}
