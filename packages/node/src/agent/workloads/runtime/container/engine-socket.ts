/** The API socket of the node's engine, for a container with `engine_socket`. podman's speaks Docker's API too (podman-system-service(1)). */
import { existsSync } from "node:fs";
import type { Task } from "../runtime.ts";
import { failureMessage, runTool } from "../tool.ts";
import type { Bind } from "./binds.ts";
import { chooseEngine, dockerSocket } from "./engine-choice.ts";

const isRoot = (): boolean => process.getuid?.() === 0;
const canStartUnits = (): boolean => isRoot() && existsSync("/run/systemd/system");

const podmanSocket = (): string =>
  `${isRoot() ? "/run" : (process.env["XDG_RUNTIME_DIR"] ?? `/run/user/${process.getuid?.()}`)}/podman/podman.sock`;

const noSocket = (): string =>
  `podman has no API socket; on the node: systemctl ${isRoot() ? "" : "--user "}enable --now podman.socket`;

export async function lackOfEngineSocket(dataDir: string): Promise<string | null> {
  if (chooseEngine(dataDir)?.name !== "podman" || existsSync(podmanSocket())) return null;
  const hasUnit = canStartUnits() && (await failureMessage(runTool("systemctl", ["cat", "podman.socket"]))) === null;
  return hasUnit ? null : noSocket();
}

/** Empty for a task that has not asked for the socket. The unit is started for each container, since a boot ends it. */
export async function bindEngineSocket({ template }: Task, engine: "podman" | "docker"): Promise<readonly Bind[]> {
  const path = template.container?.engineSocket;
  if (path === undefined) return [];
  if (engine === "podman") {
    if (canStartUnits()) await failureMessage(runTool("systemctl", ["start", "podman.socket"]));
    if (!existsSync(podmanSocket())) throw new Error(noSocket());
  }
  const source = engine === "podman" ? podmanSocket() : dockerSocket();
  // A read-only socket still takes every request. It only keeps the container from changing the socket's owner and mode.
  return [{ source, path, isReadOnly: true, isPrivate: false, isGiven: false }];
}
