/** What an operator does with several commands, as the manual describes it. */
import { join } from "node:path";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { eventually } from "../eventually.ts";
import { formatBlueprint, volumeOf, type Variation } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import { formatKey, listDeployed, type Application, type Backup, type ClusterBackup } from "./model.ts";
import type { Scene } from "./move.ts";
import type { Volume } from "./nodes.ts";

export function writeBlueprint({ site, model }: Scene, application: Application, variation?: Variation): string {
  return site.terminal.writeFile(`${application.owner}-${model.period}.toml`, formatBlueprint(application, site, variation));
}

export function setKey({ site, aether }: Scene, application: Application): Promise<void> {
  const key = formatKey(application);
  return aether(`secret set ${application.owner}/key @${site.terminal.writeFile(key, key)}`);
}

export async function readKey({ site, before }: Scene): Promise<void> {
  const { stdout, stderr } = await site.terminal.read(`secret get ${before.owner}/key`);
  if (stdout.trim() !== formatKey(before)) throw new Fault("a secret is not read back as it was set", stdout + stderr);
}

/** The walk's cluster is new, and so has every protection. */
export async function protectAgain({ site }: Scene): Promise<void> {
  const { turnedOn } = await site.terminal.readJson<{ turnedOn: readonly string[] }>("cluster protect --yes");
  if (turnedOn.length > 0) throw new Fault("a new cluster lacks a protection", turnedOn.join(", "));
}

export async function create(scene: Scene, application: Application): Promise<void> {
  await setKey(scene, application);
  await scene.aether(
    `deploy ${writeBlueprint(scene, application)} --wait${application.copyOf === null ? "" : " --stage staging"}`,
  );
}

/** By a commit, if the application follows git. */
export async function deploy(scene: Scene, variation: Variation = {}): Promise<void> {
  const { site, before, after, model, aether } = scene;
  const code = variation.fault === undefined ? 0 : 1;
  const released = { ...after, settings: { ...after.settings, release: model.period } };
  const file = writeBlueprint(scene, released, variation);
  if (!after.followsGit) return aether(`deploy ${file} ${after.isReleaseQueued ? "--detach" : "--wait"}`, { code });

  const folder = join(site.sharedFolder.onNodes, after.owner);
  new Upstream(join(site.sharedFolder.here, after.owner)).commit(file, {
    "blueprint.toml": formatBlueprint(released, site, variation),
  });
  site.terminal.record(`git init -qb main ${folder}; cp ${file} ${folder}/blueprint.toml`);
  site.terminal.record(`git -C ${folder} add .; git -C ${folder} commit -qm ${file}`);
  if (!before.followsGit) await aether(`git add ${site.gitSource(folder)} --name ${after.owner} --drift record`);
  await aether(`git sync ${after.owner}`, { code });
}

/** Gives the database a standby, switches over to it, and takes the line out again once the old node is the standby. */
export async function switchOver(scene: Scene): Promise<void> {
  const { nodes, before, aether } = scene;
  const name = volumeOf(before, "postgres");
  const awaitVolume = (what: string, isReached: (volume: Volume) => boolean): Promise<Volume> =>
    eventually(90_000, 500, async () => {
      const volume = (await nodes.listVolumes()).find(({ fullName }) => fullName === name);
      if (volume === undefined || !isReached(volume)) throw new Fault(what, JSON.stringify(volume));
      return volume;
    });
  await deploy(scene, { hasStandby: true });
  const { node } = await awaitVolume("a standby is not in sync", ({ replication }) => replication?.standby?.isInSync === true);
  scene.site.terminal.record("sleep 20");
  // A backup or a node's restart may hold it up for a moment.
  await eventually(60_000, 2_000, () => aether(`volume promote ${name} --yes`));
  await awaitVolume(
    "the former primary is not the standby",
    ({ replication }) => replication?.standby?.isInSync === true && replication.standby.node === node,
  );
  await deploy(scene);
  await awaitVolume("a standby outlasts its setting", ({ replication }) => replication === null);
}

export async function leaveGit({ before, aether }: Scene): Promise<void> {
  if (before.followsGit) await aether(`git remove ${before.owner} --yes`);
}

/** Only the backups are left, as after the loss of a cluster. */
export async function purge({ nodes, site, aether }: Scene, { owner, presence, settings }: Application): Promise<void> {
  if (presence === "deployed") await aether(`app remove ${settings.name} --yes`);
  for (const { fullName } of await nodes.listVolumes())
    if (fullName?.startsWith(`${settings.name}/`)) await aether(`volume remove ${fullName} --yes`);
  const { secrets } = await site.terminal.readJson<{ secrets: { name: string }[] }>("secret list");
  for (const { name } of secrets) if (name.startsWith(`${owner}/`)) await aether(`secret remove ${name}`);
}

/** A backup from before the job's first run has no part for the job's volume. Its services are restored one by one. */
export const fitsWhole = (application: Application, backup: Pick<Backup, "hasReports">): boolean =>
  backup.hasReports || !application.hasReports;

export async function restoreApplication({ aether }: Scene, application: Application, backup: Backup): Promise<void> {
  const { name, databaseName } = application.settings;
  const targets = fitsWhole(application, backup) ? [name] : [`${name}/${databaseName}`, `${name}/worker`];
  for (const target of targets) await aether(`app restore ${target} --backup $backup${backup.period} --yes`);
}

/** The first application's ids are also the short names of the others' volumes, and an ambiguous consent is refused. */
const formatConsents = (volumes: readonly Volume[]): string =>
  volumes.map(({ id, fullName = id }) => ` --confirm-volume ${fullName}`).join("");

export async function restoreCluster(scene: Scene, backup: ClusterBackup): Promise<void> {
  const { nodes, modelBefore, aether } = scene;
  const leaving = listDeployed(modelBefore).filter(({ owner }) => !(owner in backup.settings));
  const unused = (await nodes.listVolumes()).filter(({ fullName }) =>
    leaving.some(({ settings }) => fullName?.startsWith(`${settings.name}/`)),
  );
  await aether(`backup restore $commit${backup.period} --yes${formatConsents(unused)}`);
  const returned = listDeployed(scene.model).filter(({ owner }) =>
    modelBefore.applications.some((earlier) => earlier.owner === owner && earlier.presence === "absent"),
  );
  for (const application of returned) await restoreApplication(scene, application, application.backups.at(-1)!);
  // The backup also holds the git sources and the drains of its time, which the operator no longer wants.
  await removeGitSources(scene);
  for (const { name, duty } of await nodes.list())
    if (nodes.entrances.has(name) && duty !== "on-duty") await aether(`node undrain ${name}`);
}

export async function removeGitSources({ site, aether }: Scene): Promise<void> {
  const { sources } = await site.terminal.readJson<{ sources: { name: string }[] }>("git list");
  for (const { name } of sources) await aether(`git remove ${name} --yes`);
}

export async function migrate(
  scene: Scene,
  isChosen: (volume: Volume) => boolean,
  to: "any" | "emptiest" = "any",
): Promise<void> {
  const { nodes, model, aether } = scene;
  const volumes = await nodes.listVolumes();
  const volume = volumes.find(isChosen);
  if (volume === undefined) throw new Fault("a volume is not listed", JSON.stringify(volumes));
  await removeKeptCopiesOf(
    scene,
    volumes.filter(({ node }) => node === volume.node),
  );
  const canTake = (name: string): boolean => name !== volume.node && !volume.leftovers.some(({ node }) => node === name);
  // The node that is away may be the only one without data set aside.
  if (!nodes.present.some(canTake)) await nodes.bringBack();
  const targets = nodes.present.filter(canTake);
  const countVolumes = (name: string): number => volumes.filter(({ node }) => node === name).length;
  const [emptiest] = targets.toSorted((one, other) => countVolumes(one) - countVolumes(other));
  await aether(
    `volume migrate ${volume.fullName} --to ${to === "any" ? targets[model.period % targets.length] : emptiest} --yes`,
  );
}

export const findDatabaseNode = ({ nodes, before }: Scene): Promise<string> => nodes.findHome(volumeOf(before, "postgres"));

export async function scaleMembers({ nodes, aether }: Scene, members: number): Promise<void> {
  await aether(`cluster scale --members ${members}`);
  await nodes.noteNewMembers();
}

export async function drainWithVolumes(scene: Scene, name: string): Promise<void> {
  const { nodes, aether } = scene;
  const listThere = async () => (await nodes.listVolumes()).filter(({ node }) => node === name);
  await removeKeptCopiesOf(scene, await listThere());
  nodes.away = { name, how: "drained" };
  const printed = await aether(`node drain ${name} --yes`);
  const left = await listThere();
  // A node that has set a volume's data aside cannot take that volume, nor those that go with it.
  if (left.length > 0 && left.every(({ leftovers }) => leftovers.length === 0))
    throw new Fault("a drain has left volumes behind", JSON.stringify({ left, printed }));
}

export async function shutDown(scene: Scene, name: string): Promise<void> {
  const { nodes, aether } = scene;
  const isThere = ({ node }: Volume): boolean => node === name;
  // Volumes that one instance mounts move together.
  for (const { id } of (await nodes.listVolumes()).filter(isThere)) {
    const isLeft = (volume: Volume): boolean => volume.id === id && isThere(volume);
    // With one target for all, the volumes would gather on one node, and each later shutdown would move them all.
    if ((await nodes.listVolumes()).some(isLeft)) await migrate(scene, isLeft, "emptiest");
  }
  await removeKeptCopies(scene, name);
  await aether(`node drain ${name} --yes`);
  await aether(`node shutdown ${name}`);
  nodes.forget(name);
}

export async function removeKeptCopies(scene: Scene, node: string): Promise<void> {
  const volumes = await scene.nodes.listVolumes();
  await removeKeptCopiesOf(
    scene,
    volumes.filter(({ spareCopy }) => spareCopy?.node === node),
  );
}

/** The copies that one migration has left go together, so one command is typed for each migration. */
async function removeKeptCopiesOf({ aether }: Scene, volumes: readonly Volume[]): Promise<void> {
  const namesByMigration = new Map<string, Volume["fullName"]>();
  for (const { fullName, spareCopy } of volumes) if (spareCopy !== undefined) namesByMigration.set(spareCopy.migration, fullName);
  for (const name of namesByMigration.values()) await aether(`volume remove ${name} --kept-copy --yes`);
}

export async function replaceNode(scene: Scene): Promise<void> {
  const { site, nodes, model, aether } = scene;
  const name = await findDatabaseNode(scene);
  if (site.hosts === null) {
    await scaleMembers(scene, model.members + 1);
    return shutDown(scene, name);
  }
  for (const node of nodes.entrances.keys()) await removeKeptCopies(scene, node);
  // The volumes move all the same. The consent is for the data that a restore has replaced, which stays on the old disk.
  const stored = (await nodes.listVolumes()).filter((volume) => [volume, ...volume.leftovers].some(({ node }) => node === name));
  await aether(`node replace ${name} --yes${formatConsents(stored)}`);
  nodes.forget(name);
  await nodes.noteNewMembers();
}

/** The dead node is given up, and all applications go back to their newest backups. */
export async function replaceDeadNode(scene: Scene, giveUp: (node: string) => string): Promise<void> {
  const { nodes, modelBefore, aether } = scene;
  const { name } = nodes.away!;
  await aether(giveUp(name));
  for (const application of listDeployed(modelBefore)) await restoreApplication(scene, application, application.backups.at(-1)!);
  nodes.forget(name);
  await aether(`node shutdown ${name} --force --reason unplugged`);
  await scaleMembers(scene, modelBefore.members);
}

/** While another node is dead, this can cost the quorum until both are back. */
export async function killLeader({ site, nodes }: Scene): Promise<void> {
  // The step before may have caused an election that still runs.
  const leader = await eventually(15_000, 500, async () => {
    const status = await site.terminal.readJson<{ leader: string | null }>("cluster status");
    if (status.leader !== null) return status.leader;
    site.terminal.record(`# no leader: ${JSON.stringify(status)}`);
    throw new Fault("the cluster has no leader", JSON.stringify(status));
  });
  await site.killMember(leader);
  await nodes.bringBack();
  await site.terminal.run({ line: "cluster start" });
}

export async function compareExport({ site: { terminal }, nodes }: Scene): Promise<void> {
  await nodes.bringBack();
  const file = terminal.writeFile("exported.toml", (await terminal.read("cluster export")).stdout);
  const { stdout, stderr } = await terminal.read(`cluster apply ${file} --dry-run`);
  if (!(stdout + stderr).includes("has all that")) throw new Fault("the exported file differs from the cluster", stdout + stderr);
}

export async function findDatabaseOnDisk({ site, nodes, before }: Scene): Promise<void> {
  await nodes.bringBack();
  const { id, node } = (await nodes.listVolumes()).find(({ fullName }) => fullName === volumeOf(before, "postgres"))!;
  const { stdout, stderr } = await site.terminal.read(`node disk ${node} -o json`);
  if (!stdout.includes(JSON.stringify(id))) throw new Fault("the view of a node's disk lacks a volume", stdout + stderr);
}
