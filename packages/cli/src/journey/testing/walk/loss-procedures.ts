/** What an operator does after the loss of the own computer, of a host's address, or of all nodes. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { parse, stringify } from "smol-toml";
import type { Scene } from "./move.ts";
import { findDatabaseNode, removeGitSources } from "./procedures.ts";

/** The rest of the episode is typed on the new computer. */
export async function attachNewComputer({ site, nodes, aether }: Scene): Promise<void> {
  const address = await site.hosts!.findAddress(nodes.present[0]!);
  await nodes.bringBack();
  site.terminal.removeHome();
  await aether(`cluster attach --login admin@${address}`);
}

export async function changeAddress(scene: Scene): Promise<void> {
  const { site, nodes, aether } = scene;
  await nodes.bringBack();
  const node = await findDatabaseNode(scene);
  const from = await site.hosts!.findAddress(node);
  const to = await site.hosts!.renumber(from);
  nodes.entrances.set(node, nodes.entrances.get(node)!.replace(from, to));
  await aether(`cluster host set-address ${from}=${to} --yes`);
  await nodes.noteNewMembers();
}

export async function rebuildCluster(scene: Scene): Promise<void> {
  const { site, nodes, model, aether } = scene;
  await nodes.bringBack();
  // A shutdown leaves the size as it was.
  await aether(`cluster scale --members ${scene.modelBefore.members}`);
  await setRemote(scene);
  const file = `walk-${model.period}.recovery`;
  site.terminal.setEnvironment("AETHER_RECOVERY_PASSPHRASE", "five words that nobody guesses");
  await aether(`backup recovery-file ${file}`);
  const lost = nodes.present;
  await Promise.all(lost.map((node) => site.killNode(node)));
  await aether(`cluster rebuild ${file} --yes`);
  for (const node of lost) nodes.forget(node);
  await nodes.noteNewMembers();
  await aether("backup create");
  await aether("backup push");
  await removeGitSources(scene);
}

async function setRemote({ site: { terminal, sharedFolder }, aether }: Scene): Promise<void> {
  const remote = join(sharedFolder.here, "cluster.git");
  const words = ["init", "--quiet", "--bare", "--initial-branch=main", remote];
  terminal.record(`git ${words.join(" ")}`);
  execFileSync("git", words);
  const sections = parse((await terminal.read("cluster export")).stdout);
  await aether(`cluster apply ${terminal.writeFile("with-remote.toml", stringify({ ...sections, backup: { remote } }))} --yes`);
}
