/** Which engine runs this node's containers. Every agent loads this file, for its telemetry. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { ContainerEngine, Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { isInstalled } from "../tool.ts";
import { keptFolder } from "../kept-files.ts";
import type { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";

const engines = ["podman", "docker"] as const;
const chosen = new Map<string, ContainerEngine>();

/** Exists from a container's start to its removal, and holds the name of its engine. */
export const engineFile = (taskFolder: string): string => join(taskFolder, "engine");

/** A start that has failed before its launch may have made one too. */
export const mayHaveContainer = async (launcher: Launcher, task: Task): Promise<boolean> =>
  existsSync(engineFile(task.folder)) || (await launcher.observe(task)).state !== "absent";

/** Empty if DOCKER_HOST names anything but a Unix socket. */
export const dockerSocket = (): string =>
  /^unix:\/\/(\/.+)$/.exec(process.env["DOCKER_HOST"] || "unix:///var/run/docker.sock")?.[1] ?? "";

/** Undefined while the node has none. The first answer holds as long as the agent runs, because networks and images belong to one engine. */
export function chooseEngine(dataDir: string): ContainerEngine | undefined {
  const choice = chosen.get(dataDir) ?? findEngine(dataDir);
  if (choice !== undefined) chosen.set(dataDir, choice);
  return choice;
}

export function engineTelemetry(dataDir: string): Pick<Telemetry, "containerEngine"> {
  const containerEngine = chooseEngine(dataDir);
  return containerEngine === undefined ? {} : { containerEngine };
}

function findEngine(dataDir: string): ContainerEngine | undefined {
  const named = engines.find((name) => name === process.env["AETHER_CONTAINER_ENGINE"]?.trim().toLowerCase());
  const found = engines.find((name) => isInstalled(name) && (name === "podman" || existsSync(dockerSocket())));
  const wanted = named ?? found;
  // The other engine could neither stop nor remove these containers.
  const inUse = enginesInUse(dataDir).find(isInstalled);
  if (inUse !== undefined && inUse !== wanted) return { name: inUse, because: "in-use" };
  return wanted && { name: wanted, because: named === undefined ? "installed" : "setting" };
}

const enginesInUse = (dataDir: string): readonly ContainerEngine["name"][] =>
  namesIn(join(dataDir, "tasks"), /./).flatMap((id) => {
    const folder = join(dataDir, "tasks", id);
    const noted = textIn(engineFile(folder)) || textIn(engineFile(keptFolder({ folder })));
    return engines.filter((name) => name === noted);
  });

/** The subnets from which the tenant's containers reach the node, such as "10.89.0.0/24". Needs root. */
export async function readContainerSubnets(dataDir: string, tenant: string | null): Promise<readonly string[]> {
  const networks = chooseEngine(dataDir)?.name === "docker" ? import("./docker/networks.ts") : import("./networks.ts");
  return (await networks).readSubnets(tenant);
}
