/** Reads a folder out of an image, with its owners. Nothing of the image is run. */
import { lstat, mkdir, readdir, readlink } from "node:fs/promises";
import { join } from "node:path";
import type { Task } from "../../runtime.ts";
import { failureMessage, runTool, ToolError } from "../../tool.ts";
import { docker, dockerCommand, ifStatus } from "../docker/api.ts";
import { containerName, podman } from "../podman.ts";
import { canSetOwners, ifErrno } from "./open-folder.ts";

export interface Image {
  readonly engine: "podman" | "docker";
  readonly id: string;
}

interface Wanted {
  readonly task: Task;
  readonly image: Image;
  readonly path: string;
  /** An empty folder for a copy. */
  readonly stage: string;
}

/** What an image has at a path without links before its last step. "other" may be nothing. */
type Entry = { readonly is: "folder" | "other" } | { readonly is: "link"; readonly target: string };

const copyMsMax = 3_600_000;
/** As in the kernel. */
const linksMax = 40;
/** Bits of Go's `os.FileMode`, in Docker's answers. */
const goModes = { folder: 2n ** 31n, link: 2n ** 27n };

/** `work` gets the folder on the node, or undefined if the image has none at that path. */
export async function withImageFolder<T>(wanted: Wanted, work: (folder: string | undefined) => Promise<T>): Promise<T> {
  const { image, path } = wanted;
  // `podman cp` gives every file to the container's user. That is the best that an agent without root can do, and it cannot mount.
  if (image.engine === "docker" || !canSetOwners()) return work(await copyOut(wanted));
  const root = await podman("image", "mount", image.id);
  try {
    const folder = await resolveFolder(path, (place) => readEntry(join(root, place)));
    return await work(folder && join(root, folder));
  } finally {
    await failureMessage(podman("image", "unmount", image.id));
  }
}

/** Whether podman's image has no folder at `path`, and no link on the way to it or to one of `others`. */
export function plainlyLacksFolder(id: string, path: string, others: readonly string[]): Promise<boolean> {
  return withPodmanEntries(id, async (read) => {
    const met = new Set<Entry["is"]>();
    const readAndNote = async (place: string): Promise<Entry> => {
      const entry = await read(place);
      met.add(entry.is);
      return entry;
    };
    if ((await resolveFolder(path, readAndNote)) !== undefined) return false;
    for (const other of others) await resolveFolder(other, readAndNote);
    return !met.has("link");
  });
}

/** Follows links as a container would. Undefined if the path leads to no folder. */
async function resolveFolder(path: string, read: (place: string) => Promise<Entry>): Promise<string | undefined> {
  let reached: readonly string[] = [];
  const ahead = path.split("/");
  for (let links = 0; links <= linksMax;) {
    const step = ahead.shift();
    if (step === undefined) return join("/", ...reached);
    if (step === "..") reached = reached.slice(0, -1);
    if (["", ".", ".."].includes(step)) continue;
    const found = await read(join("/", ...reached, step));
    if (found.is === "folder") reached = [...reached, step];
    else if (found.is === "link") {
      const { target } = found;
      if (target.startsWith("/")) reached = [];
      ahead.unshift(...target.split("/"));
      links++;
    } else return undefined;
  }
  return undefined;
}

async function readEntry(place: string): Promise<Entry> {
  const found = await lstat(place).catch(ifErrno("ENOENT"));
  if (found?.isSymbolicLink() === true) return { is: "link", target: await readlink(place) };
  return { is: found?.isDirectory() === true ? "folder" : "other" };
}

async function readDockerEntry(container: string, place: string): Promise<Entry> {
  const path = `/containers/${container}/archive?path=${encodeURIComponent(place)}`;
  const header = await docker("HEAD", path, { answerHeader: "x-docker-container-path-stat" }).catch(ifStatus(404));
  if (header === null) return { is: "other" };
  const { mode, linkTarget } = JSON.parse(Buffer.from(header, "base64").toString()) as { mode: number; linkTarget: string };
  if ((BigInt(mode) & goModes.link) !== 0n) return { is: "link", target: linkTarget };
  return { is: (BigInt(mode) & goModes.folder) === 0n ? "other" : "folder" };
}

/** Without root, podman mounts an image only in its own namespaces, which `podman unshare` enters. */
async function withPodmanEntries<T>(id: string, work: (read: (place: string) => Promise<Entry>) => Promise<T>): Promise<T> {
  const enter = canSetOwners() ? [] : ["unshare", "podman"];
  const script = 'if [ -L "$0" ]; then printf "link %s" "$(readlink "$0")"; elif [ -d "$0" ]; then echo folder; fi';
  const root = await podman(...enter, "image", "mount", id);
  const read = async (place: string): Promise<Entry> => {
    if (canSetOwners()) return readEntry(join(root, place));
    const printed = await podman("unshare", "sh", "-c", script, join(root, place));
    if (printed.startsWith("link ")) return { is: "link", target: printed.slice("link ".length) };
    return { is: printed === "folder" ? "folder" : "other" };
  };
  try {
    return await work(read);
  } finally {
    await failureMessage(podman(...enter, "image", "unmount", id));
  }
}

async function copyOut({ task, image, path, stage }: Wanted): Promise<string | undefined> {
  const [program = "", ...options] = image.engine === "docker" ? dockerCommand() : ["podman"];
  const name = `${containerName(task)}-files`;
  const remove = () => failureMessage(runTool(program, [...options, "rm", "--force", "--volumes", name]));
  const archive = join(stage, "archive");
  // podman fills the volume of an image's VOLUME only at a start, so it would hide the files.
  const settings = ["--network=none", "--entrypoint=/none", ...(image.engine === "podman" ? ["--image-volume=ignore"] : [])];
  await remove();
  await runTool(program, [...options, "create", `--name=${name}`, ...settings, image.id]);
  try {
    // With a slash at its end, the path may be a link to a folder.
    const copy = ["-c", 'exec "$@" >"$0"', archive, program, ...options, "cp", `${name}:${path}/`, "-"];
    await runTool("sh", copy, { timeout: copyMsMax });
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    // `cp` has one exit code for all failures, so the image is asked whether it has the folder.
    const hasFolder =
      image.engine === "docker"
        ? (await resolveFolder(path, (place) => readDockerEntry(name, place))) !== undefined
        : (await withPodmanEntries(image.id, (read) => resolveFolder(path, read))) !== undefined;
    if (hasFolder) throw error;
    return undefined;
  } finally {
    await remove();
  }
  const unpacked = join(stage, "unpacked");
  await mkdir(unpacked);
  await runTool("tar", ["-xpf", archive, canSetOwners() ? "--numeric-owner" : "--no-same-owner", "-C", unpacked], {
    timeout: copyMsMax,
  });
  const [top] = await readdir(unpacked, { withFileTypes: true });
  return top?.isDirectory() === true ? join(unpacked, top.name) : undefined;
}
