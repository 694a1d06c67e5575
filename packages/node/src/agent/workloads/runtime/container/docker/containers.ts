/** Docker's containers that do not run. */
import { existsSync } from "node:fs";
import { ifNotInstalled, runTool } from "../../tool.ts";
import { mapFolders, type ContainerStore, type Mount } from "../kept-container.ts";
import { docker, ifStatus, inspect } from "./api.ts";

interface Container {
  readonly Id: string;
  readonly Driver: string;
  readonly GraphDriver?: { readonly Data: { readonly UpperDir?: string } | null };
  readonly Mounts: readonly Mount[];
}

/** Docker starts a containerd of its own only where the system has none. */
const ownContainerdSocket = "/run/docker/containerd/containerd.sock";

export const dockerContainers: ContainerStore = {
  has: async (name) => (await docker("GET", `/containers/${name}/json`).catch(ifStatus(404))) !== null,

  async listFolders(name) {
    const { Id, Driver, GraphDriver, Mounts } = await inspect<Container>(`/containers/${name}/json`);
    return mapFolders(Driver === "overlayfs" ? await findSnapshotLayer(Id) : GraphDriver?.Data?.UpperDir, Mounts);
  },

  async rename(name, newName) {
    await docker("POST", `/containers/${name}/rename?name=${newName}`);
  },

  async remove(name) {
    await docker("DELETE", `/containers/${name}?force=1&v=1`).catch(ifStatus(404));
  },
};

/** With containerd's store Docker does not name the layer. `ctr snapshots mounts` prints the command that would mount it. */
async function findSnapshotLayer(id: string): Promise<string | undefined> {
  const address = existsSync(ownContainerdSocket) ? [`--address=${ownContainerdSocket}`] : [];
  const words = [...address, "--namespace=moby", "snapshots", "--snapshotter=overlayfs", "mounts", "/", id];
  const command = await runTool("ctr", words).catch(ifNotInstalled);
  return /upperdir=([^,\s]+)/.exec(command ?? "")?.[1];
}
