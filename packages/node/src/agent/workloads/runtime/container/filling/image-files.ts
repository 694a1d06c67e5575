/** Reads a folder out of an image, with its owners. Nothing of the image is run. */
import { lstat, mkdir, readdir, readlink } from "node:fs/promises";
import { join } from "node:path";
import type { Task } from "../../runtime.ts";
import { failureMessage, runTool, tolerate } from "../../tool.ts";
import { dockerCommand } from "../docker/api.ts";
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

const copyMsMax = 3_600_000;
/** As in the kernel. */
const linksMax = 40;
const noSuchFolder = /no such file or directory|not a directory|could not find the file|No such container:path/i;

/** `work` gets the folder on the node, or undefined if the image has none at that path. */
export async function withImageFolder<T>(wanted: Wanted, work: (folder: string | undefined) => Promise<T>): Promise<T> {
  const { image, path } = wanted;
  // `podman cp` gives every file to the container's user. That is the best that an agent without root can do, and it cannot mount.
  if (image.engine === "docker" || !canSetOwners()) return work(await copyOut(wanted));
  const root = await podman("image", "mount", image.id);
  try {
    return await work(await resolveFolder(root, path));
  } finally {
    await failureMessage(podman("image", "unmount", image.id));
  }
}

/** Follows links as a container would, for which `root` is "/". */
async function resolveFolder(root: string, path: string): Promise<string | undefined> {
  let reached: readonly string[] = [];
  const ahead = path.split("/");
  for (let links = 0; links <= linksMax;) {
    const step = ahead.shift();
    if (step === undefined) return join(root, ...reached);
    if (step === "..") reached = reached.slice(0, -1);
    if (["", ".", ".."].includes(step)) continue;
    const place = join(root, ...reached, step);
    const found = await lstat(place).catch(ifErrno("ENOENT"));
    if (found?.isDirectory() === true) reached = [...reached, step];
    else if (found?.isSymbolicLink() === true) {
      const target = await readlink(place);
      if (target.startsWith("/")) reached = [];
      ahead.unshift(...target.split("/"));
      links++;
    } else return undefined;
  }
  return undefined;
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
    if ((await runTool("sh", copy, { timeout: copyMsMax }).catch(tolerate(noSuchFolder))) === null) return undefined;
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
