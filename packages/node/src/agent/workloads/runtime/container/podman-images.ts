/** podman's store of images. */
import { rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeRunFolder } from "../launcher.ts";
import { exitsWithZero, failureMessage, runTool, tolerateIf } from "../tool.ts";
import { pullMsMax, type ImageConfig, type ImageStore } from "./engine.ts";
import { podman } from "./podman.ts";

interface Description {
  readonly processor: string;
  readonly config: ImageConfig | null;
}

const pull = async (words: readonly string[], cwd: string, signal: AbortSignal): Promise<string> =>
  (await runTool("podman", ["pull", "--quiet", ...words], { cwd, signal, timeout: pullMsMax })).slice(0, 64);

export const podmanImages: ImageStore = {
  folder: "images",
  saveCommand: "podman save --format oci-archive",
  listIds: () => podman("images", "--all", "--quiet", "--no-trunc"),
  has: async (id) => (await failureMessage(podman("image", "exists", id))) === null,
  remove: async (id) => void (await podman("rmi", "--ignore", id)),

  async describe(id) {
    const format = '--format={"processor": {{json .Architecture}}, "config": {{json .Config}} }';
    const { processor, config } = JSON.parse(await podman("image", "inspect", format, id)) as Description;
    return { id, processor, config: config ?? {} };
  },

  async measure() {
    const bytes = /^Images=(\d+)$/m.exec(await podman("system", "df", "--format={{.Type}}={{.RawSize}}"))?.[1];
    if (bytes === undefined) throw new Error("this podman does not tell their size");
    return { path: (await podman("info", "--format={{.Store.GraphRoot}}")).trim(), bytes: Number(bytes) };
  },

  async load(archive, folder, signal) {
    // podman cuts a path at its first colon.
    await rm(join(folder, "image"), { force: true });
    await symlink(archive, join(folder, "image"));
    const lacksIndex = async () =>
      !(await exitsWithZero(runTool("tar", ["-tf", "image", "index.json"], { cwd: folder, signal })));
    const id = await pull(["oci-archive:image"], folder, signal).catch(tolerateIf(lacksIndex));
    return id ?? pull(["docker-archive:image"], folder, signal);
  },

  /** podman fetches the manifest and checks its digest, whatever it has. Without a login it uses the node's own, if there is one. */
  async pull(reference, login, task, signal) {
    const [host = ""] = reference.split("/");
    const isLoopback = /^(?:127(?:\.\d+){3}|localhost|\[::1\])(?::\d+)?$/.test(host);
    const words = [...(isLoopback ? ["--tls-verify=false"] : []), `docker://${reference}`];
    if (login === null) return pull(words, task.folder, signal);
    // In memory, and in no command line.
    const file = join(makeRunFolder(task), `login-${reference.slice(-12)}.json`);
    const auth = Buffer.from(`${login.username}:${login.password}`).toString("base64");
    await writeFile(file, JSON.stringify({ auths: { [host]: { auth } } }), { mode: 0o600 });
    try {
      return await pull([`--authfile=${file}`, ...words], task.folder, signal);
    } finally {
      await rm(file, { force: true });
    }
  },
};
