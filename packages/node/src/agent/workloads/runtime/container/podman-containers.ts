/** podman's containers that do not run. */
import { mapFolders, type ContainerStore, type Mount } from "./kept-container.ts";
import { podman } from "./podman.ts";

interface Container {
  readonly GraphDriver: { readonly Name: string; readonly Data: { readonly UpperDir?: string } | null };
  readonly Mounts: readonly Mount[];
}

export const podmanContainers: ContainerStore = {
  async has(name) {
    const names = await podman("ps", "--all", `--filter=name=${name}`, "--format={{.Names}}");
    return names.split("\n").includes(name);
  },

  async listFolders(name) {
    const format = '--format={"GraphDriver": {{json .GraphDriver}}, "Mounts": {{json .Mounts}} }';
    const { GraphDriver, Mounts } = JSON.parse(await podman("container", "inspect", format, name)) as Container;
    return mapFolders(GraphDriver.Name === "vfs" ? await findVfsRoot(name) : GraphDriver.Data?.UpperDir, Mounts);
  },

  async rename(name, newName) {
    await podman("rename", name, newName);
  },

  /** It tries twice: when conmon was killed, the first attempt only notices that. */
  async remove(name) {
    const remove = () => podman("rm", "--force", "--ignore", "--volumes", "--time=0", name);
    await remove().catch(remove);
  },
};

/** Without root, podman may fall back to vfs. There a container's root is a plain folder, which `podman mount` only names. */
async function findVfsRoot(name: string): Promise<string | undefined> {
  const inNamespace = process.getuid?.() === 0 ? [] : ["unshare", "podman"];
  return podman(...inNamespace, "mount", name).catch((error: unknown) => {
    // An interrupted start has moved the folder already.
    if (/no such file or directory/.test(String(error))) return undefined;
    throw error;
  });
}
