/** For an image without a shell, the node's own `sh` and `env` set the secret variables. They are mounted read-only, with their libraries. */
import { realpathSync } from "node:fs";
import { basename } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Task } from "../../runtime.ts";
import { runTool } from "../../tool.ts";
import type { Bind } from "../binds.ts";
import { containerName } from "../podman.ts";
import { findSystemProgram } from "../system-programs.ts";
import { docker, ifStatus } from "./api.ts";

/** In the container. */
const folder = "/.aether-shell";
const programs = ["sh", "env"] as const;
const imagesWithShell = new Set<string>();

/** The node's loader runs the program, because the image may have another C library, or none. */
export const lentCommand = (program: (typeof programs)[number]): readonly string[] => [
  `${folder}/loader`,
  "--library-path",
  folder,
  `${folder}/${program}`,
];

export const isLentShell = ({ path }: Bind): boolean => path === `${folder}/sh`;

/** `pid`: the first process of a container. */
export const hasLentShell = (pid: number | null): boolean => textIn(`/proc/${pid}/mountinfo`).includes(` ${folder}/sh `);

/** Docker shows only a container's files. This one has the task's name, so that the task's removal finds it after a crash. */
export async function lacksShell(task: Task, imageId: string): Promise<boolean> {
  if (imagesWithShell.has(imageId)) return false;
  const name = containerName(task);
  const json = { Image: `sha256:${imageId}`, Entrypoint: ["/none"], HostConfig: { NetworkMode: "none" } };
  await docker("POST", `/containers/create?name=${name}`, { json });
  const shell = await docker("HEAD", `/containers/${name}/archive?path=/bin/sh`).catch(ifStatus(404));
  await docker("DELETE", `/containers/${name}?force=1&v=1`);
  if (shell !== null) imagesWithShell.add(imageId);
  return shell === null;
}

export async function listShellBinds(): Promise<readonly Bind[]> {
  const sources = new Map<string, string>(programs.map((name) => [name, findSystemProgram(name)]));
  const listing = await runTool("ldd", [...sources.values()]);
  for (const [, path = ""] of listing.matchAll(/\s(\/\S+) \(0x/g))
    sources.set(basename(path).startsWith("ld-") ? "loader" : basename(path), path);
  return Array.from(sources, ([name, source]) => ({
    source: realpathSync(source),
    path: `${folder}/${name}`,
    isReadOnly: true,
    isPrivate: false,
    isGiven: false,
  }));
}
