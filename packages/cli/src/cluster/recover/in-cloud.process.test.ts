/** A cloud cluster with agents, entrances and backups loses its quorum twice, and then all its machines. The steps build on each other. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { readContexts, saveContext } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { useLocalVolumes } from "../../testing/decline-defaults.ts";

const long = { timeout: 400_000 };
const patiently = { timeout: 40_000, interval: 1_000 };
let stage: CloudStage<ReturnType<typeof hetzner>>;
/** By node, the instance of `notes` that it has at first. */
const notesOn = new Map<string, string>();

const begin = (line: string) => stage.operator.begin(line.split(" "), stage.env, stage.operator.folder);
const write = (name: string, text: string): void => writeFileSync(join(stage.operator.folder, name), text);

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await begin(line).ended;
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}

function machineOf(node: string) {
  const [id, machine] = [...stage.room.machines].find(([, { name }]) => name.endsWith(node)) ?? expect.unreachable(node);
  return { id, machine };
}

/** As if the leader had made the node's machine while this computer was away. */
async function forgetNode(node: string): Promise<void> {
  const { operator } = stage;
  const journal = operator.journal();
  const nodes = (journal.identity?.nodes ?? []).filter(({ name }) => name !== node);
  writeFileSync(
    join(operator.clusterFolder, "bootstrap.json"),
    JSON.stringify({ ...journal, identity: { ...journal.identity, nodes } }),
  );
  const [context = expect.unreachable()] = (await readContexts(operator.home)).contexts;
  await saveContext(operator.home, { ...context, endpoints: nodes.map(({ address }) => address) }, true);
}

beforeAll(async () => {
  stage = await CloudStage.open("prod", 3, hetzner);
  rmSync(stage.operator.file);
  await aether("cluster init --provider hetzner --name prod");
  useLocalVolumes(stage.operator.file);
  await aether("cluster bootstrap");
  write("password", "a password for the test");
  await aether("secret set backup/password @password");
  mkdirSync(join(stage.operator.folder, "restic"));
  const backup = `[backup]\nrepository = "${join(stage.operator.folder, "restic")}"\npassword = "\${secrets:backup/password}"\n`;
  const volume = '[[volumes]]\nname = "data"\npath = "data"\nsize = "16MiB"\n';
  write("notes.toml", `name = "notes"\nreplicas = 3\ncommand = ["sleep", "infinity"]\n${volume}${backup}`);
  await aether("run notes.toml");
  for (const [, instance = "", node = ""] of (await aether("volume list")).matchAll(/(notes\.\d)\.data +(n\d)/g))
    notesOn.set(node, instance);
  for (const node of ["n1", "n3"]) await aether(`exec ${notesOn.get(node)} -- touch data/written-on-${node}`);
  await aether(`volume backup create ${notesOn.get("n1")}.data`);
  write("web.toml", 'name = "web"\nreplicas = 3\ncommand = ["sleep", "infinity"]\n');
  await aether("run web.toml");
  await aether("cluster scale --agents 2");
  await aether("artifact upload web.toml --name sample --version 1");
  await aether("backup create");
}, long.timeout);
afterAll(() => stage.dispose());

it("refuses while the cluster has its quorum", long, async () => {
  expect(await aether("cluster recover --from-member n3 --lost n1 --lost n2 --yes", exit.rejected)).toContain("is not lost");
});

it("hands out its backups without a quorum, from a member that this computer does not know", long, async () => {
  for (const node of ["n1", "a2"]) stage.vendor.vanish(machineOf(node).id);
  stage.vendor.crash(machineOf("n2").id);
  // Without the mark of a stop, a server that is off in its first minute counts as starting.
  const stopped = stage.vendor.fake.servers.get(Number(machineOf("n2").id)) ?? expect.unreachable();
  Object.assign(stopped.labels, { [bookKeys.power]: "off" });
  await forgetNode("n3");
  expect(await aether("backup download saved")).toContain("from n3, verified, and 1 artifact");
  expect(await aether("backup download saved", exit.rejected)).toContain("is not empty");
  expect(await aether("cluster bootstrap --from-backup saved", exit.rejected)).toContain(
    "aether cluster recover --from-member n3 --lost n2",
  );
});

it("deletes a stopped machine only with consent, goes on after a kill, and keeps the survivor's data", long, async () => {
  const consent = `--confirm-volume ${notesOn.get("n2")}.data`;
  await expect.poll(() => aether("cluster recover --yes", exit.rejected), patiently).toMatch(/for good: --lost n2\n/);
  expect(await aether("cluster recover --yes --lost n2", exit.rejected)).toContain(consent);
  expect(stage.vendor.living()).toHaveLength(3);
  const interrupted = begin(`cluster recover --yes --lost n2 ${consent}`);
  await interrupted.sees("its old log is kept");
  interrupted.process.kill("SIGKILL");
  await interrupted.ended;
  expect(await aether("cluster start", exit.rejected)).toContain("finish it: aether cluster recover");
  const printed = await aether("cluster recover");
  expect(printed).toMatch(/all that are left have reported.*added n4, n5/s);
  expect(printed).toContain(`aether volume restore ${notesOn.get("n1")}.data`);
  await expect.poll(() => aether(`exec ${notesOn.get("n3")} -- ls data`), patiently).toContain("written-on-n3");
});

it("starts the lost instances elsewhere, restores a lost volume, and owns old and new machines", long, async () => {
  for (const slot of [0, 1, 2]) await expect.poll(() => aether(`exec web.${slot} -- echo runs`), patiently).toContain("runs");
  // The volume of n2 was given up, so one instance still cannot start.
  expect(await aether(`volume restore ${notesOn.get("n1")}.data --yes --timeout 60s`, exit.notReady)).toMatch(
    new RegExp(`2 of 3 ready; volume: ${notesOn.get("n2")}.data is on n2[^]*the data is restored, but notes fails`),
  );
  await expect.poll(() => aether(`exec ${notesOn.get("n1")} -- ls data`), patiently).toContain("written-on-n1");
  expect(await aether("cloud orphans")).toContain("no orphans");
  expect(await aether("node power a1 off --yes")).toMatch(/as\s+off/);
  stage.vendor.vanish(machineOf("a1").id);
});

it("keeps the machine of a lost member that takes a login, and that member stays down", long, async () => {
  const { machine } = machineOf("n3");
  stage.vendor.vanish(machineOf("n5").id);
  process.kill(machine.pid ?? expect.unreachable(), "SIGTERM");
  await expect.poll(() => aether("cluster recover --from-member n4", exit.rejected), patiently).toContain("n3 takes a login");
  expect(await aether("cluster recover --from-member n4 --lost n3 --yes")).toContain("added n6, n7");
  expect(await aether("cloud orphans")).toMatch(/^CLUSTER.*\nprod +n3 /);
  expect(await aether("cloud orphans --delete --yes", exit.rejected)).toContain(`${notesOn.get("n3")}.data`);
  const elsewhere = { ...stage.env, AETHER_HOME: join(stage.operator.folder, "colleague") };
  const cleanUp = await stage.operator.begin(["cloud", "orphans", stage.operator.file, "--delete", "--yes"], elsewhere).ended;
  expect(cleanUp).toMatchObject({ code: exit.rejected, stderr: expect.stringMatching(/runs: .*n4/) });
  expect(machine.pid).toBeNull();
  expect(readFileSync(join(machine.root, "var/lib/aether/data/recovered.json"), "utf8")).toContain("superseded");
});

it("says which machines are deleted, and is rebuilt from the download", long, async () => {
  for (const node of ["n6", "n7"]) stage.vendor.vanish(machineOf(node).id);
  for (const line of ["cluster status", "health", "cluster start"])
    expect(await aether(line, exit.notReady)).toMatch(
      /deleted the machines of n6, n7.*aether cluster recover --from-member n4\n/s,
    );
  const [secret] = /cluster_secret = .*/.exec(await aether("cluster destroy --yes --volumes")) ?? expect.unreachable();
  const file = readFileSync(stage.operator.file, "utf8").replace(/^\[security\]$/m, "");
  write("cluster.toml", `${file}\n[security]\n${secret}\n`);
  expect(stage.vendor.living()).toEqual([]);
  expect(await aether("cluster bootstrap --from-backup saved")).not.toContain("could not be copied");
  expect(await aether("artifact show sample:1")).toContain("held");
});
