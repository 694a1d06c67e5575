/** Procedures on backups and snapshots whose result the model does not hold, so they check it themselves. */
import { eventually } from "../eventually.ts";
import { volumeOf } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import { stores } from "./model.ts";
import type { Scene } from "./move.ts";
import { pollMs } from "./nodes.ts";
import { migrate, removeKeptCopies } from "./procedures.ts";
import { Visitor } from "./visitor.ts";

export async function removeSnapshot(
  { site, aether }: Scene,
  noun: "app" | "volume",
  owner: string,
  name: string,
): Promise<void> {
  const isListed = async (): Promise<boolean> =>
    (await site.terminal.read(`${noun} snapshot list ${owner}`)).stdout.includes(`${name} `);
  if (!(await isListed())) throw new Fault("a snapshot is not listed", `${name} of ${owner}`);
  await aether(`${noun} snapshot remove ${owner} ${name} --yes`);
  if (await isListed()) throw new Fault("a removed snapshot is listed", `${name} of ${owner}`);
}

/** The checks after the step show that the web service still logs in. A node recognises a new database within seconds. */
export async function changePassword({ site, nodes, aether, name, before }: Scene): Promise<void> {
  await nodes.bringBack();
  const read = async (line: string): Promise<string> => (await site.terminal.read(line)).stdout;
  await eventually(45_000, 1_000, () => site.terminal.readJson(`database show ${volumeOf(before, "postgres")}`));
  const earlier = await read(`secret get ${before.owner}/db`);
  await aether(`database password ${name}/${before.settings.databaseName}`);
  if ((await read(`secret get ${before.owner}/db`)) === earlier) throw new Fault("a database's password has not changed", name);
}

export async function deleteFileInVolume({ site, aether, name }: Scene): Promise<void> {
  const folder = `${name}/worker:${site.image === null ? "" : "/"}state`;
  const listNames = async (): Promise<string> => {
    const { entries } = await site.terminal.readJson<{ entries: { name: string }[] }>(`workload browse ${folder}`);
    return entries.map((entry) => entry.name).join(" ");
  };
  await aether(`exec ${name}/worker -- touch state/junk`);
  const before = await listNames();
  await aether(`workload browse ${folder}/junk --delete --yes`);
  const after = await listNames();
  if (!before.includes("junk") || after.includes("junk") || !after.includes("rows.db"))
    throw new Fault("a volume's files are listed wrongly around a deletion", `${before}; then ${after}`);
}

export async function verifyApplication({ site, aether, name, before }: Scene): Promise<void> {
  await aether(`app backup verify ${name}`);
  const { period, hasReports } = before.backups.at(-1)!;
  const { volumes } = await site.terminal.readJson<{ volumes: unknown[] }>(`app backup show ${name} --backup $backup${period}`);
  if (volumes.length !== stores.length + Number(hasReports))
    throw new Fault("a backup shows other volumes", JSON.stringify(volumes));
}

export async function verifyVolume({ site, aether, before }: Scene): Promise<void> {
  const volume = volumeOf(before, "sqlite");
  await aether(`volume backup verify ${volume}`);
  const { code, stdout, stderr } = await site.terminal.read(`volume backup show ${volume}`);
  if (code !== 0 || !stdout.includes("rows.db")) throw new Fault("a backup does not show its files", stdout + stderr);
}

/** The checks after the step show that the original has kept its rows. */
export async function makeMaskedCopy({ site, aether, name, before }: Scene): Promise<void> {
  const mask = site.image === null ? "./mask.sh" : "/mask.sh";
  const internet = site.hosts === null ? " --internet" : "";
  await aether(
    `app restore ${name} --as trial --now --mask ${mask} --mask-in web --mask-with ${before.settings.databaseName}${internet}`,
  );
  const { stdout, stderr } = await site.terminal.read(`exec trial/web -- ${mask} list`);
  if (stdout !== "masked\n") throw new Fault("a copy does not have the masked rows", stdout + stderr);
  await aether("app expire trial --yes");
  await eventually(45_000, 1_000, async () => {
    const { stdout: listed } = await site.terminal.read("volume list");
    if (listed.includes("trial")) throw new Fault("a deleted copy has volumes", listed);
  });
}

export async function fillStageAndUndo(scene: Scene): Promise<void> {
  await fillStage(scene, "");
  await scene.aether(`volume restore ${stageVolume(scene)} --undo --yes`);
}

/** The stage's own data comes back from the node that has set it aside, and can leave that node again. */
export async function fillStageElsewhere(scene: Scene): Promise<void> {
  const { site, nodes, aether } = scene;
  await nodes.bringBack();
  const volume = stageVolume(scene);
  const { node: home, leftovers } = (await nodes.listVolumes()).find(({ fullName }) => fullName === volume)!;
  // No migration goes to a node that has data set aside, so such nodes are kept few.
  const others = nodes.present.filter((name) => name !== home);
  const target = others.find((name) => leftovers.some(({ node }) => node === name)) ?? others[0]!;
  await removeKeptCopies(scene, target);
  const startedAt = Date.now();
  await fillStage(scene, ` --node ${target}`);
  const { id } = await eventually(45_000, 1_000, async () => {
    const { setAside } = await site.terminal.readJson<{ setAside: { id: string; at: number }[] }>(`volume backup list ${volume}`);
    const found = setAside.find(({ at }) => at >= startedAt);
    if (found === undefined) throw new Fault("the data that a node has set aside is not listed", volume);
    return found;
  });
  await aether(`volume restore ${volume} --aside ${id} --yes`);
  await migrate(scene, ({ fullName }) => fullName === volume);
}

/** A restore ends when visitors are served, so the first visit must show the rows. That needs the application's password too. */
async function fillStage(scene: Scene, flags: string): Promise<void> {
  const { site, nodes, before, model, aether } = scene;
  await aether(`volume restore ${stageVolume(scene)} --from-volume ${volumeOf(before, "postgres")} --yes${flags}`);
  const { fields, text } = await eventually(45_000, pollMs, async () => {
    const visit = await new Visitor(site, nodes).visit(model.applications[2].owner, "web", model.period);
    // PostgreSQL opens its port before it has replayed its log, and the cluster checks only the port.
    if (/the database system is (starting up|not yet accepting)/.test(visit.text))
      throw new Fault("a restored database does not open", visit.text);
    return visit;
  });
  if (fields.get("postgres")?.some((row) => row.startsWith(`${before.owner}.`)) !== true)
    throw new Fault("a stage does not serve the rows of its source", text);
}

const stageVolume = ({ model }: Scene): string => volumeOf(model.applications[2], "postgres");

/** Waits until the database can return to the present, and keeps it in a variable of the shell. */
export async function noteTime({ site: { terminal }, name, model }: Scene): Promise<void> {
  await eventually(90_000, 1_000, async () => {
    const { stdout, stderr } = await terminal.read(`app restore ${name} --at ${new Date().toISOString()} --dry-run`);
    if (!(stdout + stderr).includes("by its log")) throw new Fault("the database cannot return to the present", stdout + stderr);
  });
  terminal.variables.set(`time${model.period}`, new Date().toISOString());
  terminal.record(`time${model.period}=$(date --utc +%FT%T.%3NZ)`);
}
