/** The options with which podman gives a Compose service what Docker gives it unasked. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { listNameservers } from "../own-interface.ts";
import type { Task } from "../runtime.ts";
import { listDefaultCapabilities } from "./defaults.ts";
import type { Image } from "./engine.ts";
import { bindOption } from "./podman.ts";

const sharedMemoryBytes = 64 * 2 ** 20;

export async function dockerDefaultOptions(task: Task, image: Image, runFolder: string): Promise<readonly string[]> {
  if (task.template.container?.peerGroup === undefined) return [];
  // By this file many programs tell that they run in a container.
  const source = join(runFolder, "dockerenv");
  await writeFile(source, "");
  return [
    bindOption({ source, path: "/.dockerenv", isReadOnly: true, isPrivate: true, isGiven: false }),
    `--shm-size=${sharedMemoryBytes}`,
    ...listSearchDomains(task).map((domain) => `--dns-search=${domain}`),
    ...listCapabilities(task, image).map((name) => `--cap-add=${name}`),
  ];
}

/** Under Docker only root has a container's capabilities. podman would give an added one to any user. */
function listCapabilities(task: Task, { config }: Image): readonly string[] {
  const user = task.template.user ?? config.User ?? "";
  return /^(?:root|0|)(?::|$)/.test(user) ? listDefaultCapabilities(task) : [];
}

/** The node's. Docker keeps them, and podman drops them when it is given DNS servers. podman refuses what is no plain name. */
function listSearchDomains(task: Task): readonly string[] {
  if (listNameservers(task).length === 0) return [];
  const [, line = ""] = /^search[ \t]([^#;\n]*)/m.exec(textIn("/etc/resolv.conf")) ?? [];
  return line.split(/\s+/).filter((domain) => /^[a-z\d]+(?:(?:\.|-+)[a-z\d]+)*\.?$/i.test(domain) && /[a-z]/i.test(domain));
}
