/** A lost laptop in a cloud, on the file that `aether cluster init` writes. */
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { ClusterView } from "../../base/members/members.ts";
import { exit } from "../../base/terminal/failure.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { makeTestBundle } from "../../testing/releases.ts";

it("other computers replace and add nodes, and recover, upgrade and destroy the cluster", { timeout: 600_000 }, async () => {
  const stage = await CloudStage.open("prod", 3, hetzner);
  onTestFinished(() => stage.dispose());
  const { operator } = stage;
  const aether = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.begin(line.split(" "), stage.env, operator.folder).ended;
    expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
    return code === exit.done ? ended.stdout : ended.stderr;
  };
  rmSync(operator.file);
  await aether("cluster init --provider hetzner --name prod");
  await aether("cluster bootstrap");
  cpSync(join(operator.clusterFolder, "secret"), join(operator.folder, "secret"));
  const survivor = operator.journal().identity?.nodes[0]?.machine?.dial;
  for (const name of ["ann", "bob"]) await aether(`operator add ${name} --file ${name}.pem`);
  await aether("operator promote ann");
  const onNewComputer = (line: string) => {
    rmSync(operator.home, { recursive: true });
    return aether(line);
  };

  await onNewComputer("context import bob.pem");
  expect.soft(await aether("cluster attach --vendor", exit.rejected)).toContain("bob is not an admin");
  await onNewComputer("context import ann.pem");
  await aether("cluster attach --vendor");
  await onNewComputer("context import ann.pem");
  expect(await aether("node replace n3 --yes")).toContain("n3 is on duty on a new machine");

  for (const other of stage.room.machines.values())
    if (!other.name.endsWith("n1")) await other.systemctl("stop", "aetherd.service");
  expect.soft(await aether("cluster attach --vendor", exit.rejected)).toContain("may know more than n1");
  for (const { id, labels } of stage.vendor.fake.servers.values())
    if (labels["aether-node"] !== "n1") stage.vendor.vanish(String(id));
  expect.soft((await stage.run("cluster", "recover", "--yes")).stderr).toContain("aether cluster attach");
  // A member that restarts without a quorum serves only a few routes.
  const machine = [...stage.room.machines.values()].find(({ name }) => name.endsWith("n1"));
  for (const verb of ["stop", "start"]) await machine?.systemctl(verb, "aetherd.service");
  await expect.poll(() => aether("cluster export"), { timeout: 60_000 }).toContain("hetzner");
  await aether("cluster attach --vendor");
  for (const { labels } of stage.vendor.fake.servers.values()) expect.soft(labels).not.toHaveProperty("aether-login-key");
  expect(await aether("cluster recover --yes")).toContain("n1, n4, n5");

  // The machines' labels now have another id than the cluster.
  await onNewComputer(`cluster attach --secret-file secret --endpoint ${survivor}`);
  writeFileSync(operator.file, await aether("cluster export"));
  expect.soft(await aether("cluster apply cluster.toml --dry-run")).toContain("has all that");
  expect.soft(await aether("cloud orphans")).toContain("no orphans");

  expect(await aether("cluster scale --agents 1")).toContain("added a1");
  expect(stage.vendor.living()).toHaveLength(4);

  for (const { id, labels } of stage.vendor.fake.servers.values())
    if (labels["aether-node"] === "n4") stage.vendor.vanish(String(id));
  const recovered = await stage.run("node", "recover", "n4", "--replace", "--yes");
  expect.soft(recovered.code, recovered.stderr).toBe(exit.done);
  expect.soft(recovered.stderr).toContain("n4 is on duty on a new machine");
  expect.soft(recovered.stderr).not.toContain("aether node show");
  expect(stage.vendor.living()).toHaveLength(4);

  const { file } = await makeTestBundle(operator.folder, "99.0.0");
  await aether(`cluster upgrade --to ${file} --yes`);
  const { members } = await stage.json<ClusterView>("cluster", "status");
  expect.soft(members.map(({ version }) => version)).toEqual(["99.0.0", "99.0.0", "99.0.0"]);

  await aether("cluster destroy --yes --volumes");
  expect(stage.vendor.living()).toEqual([]);
});
