/**
 * Removes what an agent has made in podman and Docker, once its containers are gone. Nothing is forced, so an image or a network stays while
 * a container of another agent, or of the host's owner, uses it.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { failureMessage, nft, runTool } from "../tool.ts";
import { docker, inspect } from "./docker/api.ts";
import { removeAllSpares, removeHolderImage } from "./docker/holder.ts";
import { dockerImages } from "./docker/images.ts";
import { Images } from "./images.ts";
import { isOwnNetwork } from "./networks.ts";
import { podmanImages } from "./podman-images.ts";
import { podman } from "./podman.ts";
import { removeForwardRules } from "./forward-rules.ts";

/** Never rejects: an engine that is gone must not keep a node from leaving. It asks no engine that the agent has not used. */
export async function clearEngines(dataDir: string): Promise<void> {
  const hasUsed = (...folders: readonly string[]): boolean => folders.some((folder) => existsSync(join(dataDir, folder)));
  if (hasUsed(podmanImages.folder, "podman-probe")) await failureMessage(clearPodman(dataDir));
  if (hasUsed(dockerImages.folder)) await failureMessage(clearDocker(dataDir));
}

async function clearPodman(dataDir: string): Promise<void> {
  await new Images(dataDir, podmanImages).removeAll();
  const names = (await podman("network", "ls", "--format={{.Name}}")).split("\n").filter(isOwnNetwork);
  let isInUse = false;
  for (const name of names) if ((await failureMessage(podman("network", "rm", name))) !== null) isInUse = true;
  if (isInUse || process.getuid?.() !== 0) return;
  await removeForwardRules();
  if ((await podman("ps", "--all", "--quiet")) === "") await removePodmanChains();
}

/** netavark never removes its common chains, and makes them again for the next container. */
async function removePodmanChains(): Promise<void> {
  await failureMessage(nft("delete table inet netavark"));
  for (const table of ["filter", "nat"]) {
    const rules = (await runTool("iptables", ["-w", "5", "-t", table, "-S"])).split("\n");
    const chains = rules.flatMap((rule) => /^-N (NETAVARK\S*)$/.exec(rule)?.[1] ?? []);
    const jumps = rules.filter((rule) => /^-A (?!NETAVARK).* -j NETAVARK/.test(rule));
    const commands = [
      ...jumps.map((rule) => rule.replace("-A", "-D")),
      ...chains.map((chain) => `-F ${chain}`),
      ...chains.map((chain) => `-X ${chain}`),
    ];
    const input = [`*${table}`, ...commands, "COMMIT", ""].join("\n");
    if (chains.length > 0) await runTool("iptables-restore", ["--noflush", "--wait", "5"], { input });
  }
}

async function clearDocker(dataDir: string): Promise<void> {
  await new Images(dataDir, dockerImages).removeAll();
  await failureMessage(removeAllSpares(dataDir));
  await failureMessage(removeHolderImage());
  const networks = await inspect<readonly { readonly Name: string }[]>("/networks");
  for (const { Name } of networks) if (isOwnNetwork(Name)) await failureMessage(docker("DELETE", `/networks/${Name}`));
}
