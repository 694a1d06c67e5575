/** The component `docker`: the daemon's configuration, its unit, and who may use it. */
import { join } from "node:path";
import { dockerSettings, type DockerSettings } from "@aether/core/internal/bundles/components/docker";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { readIfThere } from "@aether/system/internal/durable-file";
import { readGroups } from "../launcher/accounts.ts";
import type { LauncherHost, Planner, Step } from "../launcher/component.ts";
import { runChecked } from "../launcher/host.ts";
import { originalPath, planOriginalFiles, readOriginals, type Claims } from "../launcher/originals.ts";
import { planFile, readSettings } from "../launcher/steps.ts";
import { planUnit } from "./units.ts";

const daemonFile = "/etc/docker/daemon.json";
const daemonText = (daemon: DockerSettings["daemon"]): string => `${JSON.stringify(daemon, null, 2)}\n`;

/** With other values of these keys, Docker starts without its images, containers and volumes. */
const dataKeys = /"(?:data-root|storage-driver|userns-remap|features)"/;

/** A role that configures nothing leaves the operator's own file alone. */
export function dockerClaims(component: Component): Claims {
  const { daemon } = readSettings(dockerSettings, component);
  return { paths: Object.keys(daemon).length > 0 ? [daemonFile] : [], units: [] };
}

export const planDocker: Planner = async (component, host, previous) => {
  const { daemon, users } = readSettings(dockerSettings, component);
  const before = previous === undefined ? { users: [] } : readSettings(dockerSettings, previous);
  const claimedBefore = previous === undefined ? [] : dockerClaims(previous).paths;
  const configure =
    Object.keys(daemon).length > 0
      ? await planFile(host, daemonFile, daemonText(daemon))
      : [...(await planOriginalFiles(host, claimedBefore)).values()];
  const start = await planUnit(host, "docker.service", configure.length > 0);
  const members = (await readGroups(host.root)).find(({ name }) => name === "docker")?.members ?? [];
  return [
    ...configure,
    ...(start.length > 0 ? start : await planAnswer(host)),
    ...users.filter((user) => !members.includes(user)).map((user) => changeGroup(host, user, true)),
    ...before.users
      .filter((user) => members.includes(user) && !users.includes(user))
      .map((user) => changeGroup(host, user, false)),
  ];
};

/** Whether a removal leaves the role's daemon.json: somebody has changed it, or Docker could lose its data with the host's own. */
export async function keepsDaemonFile(component: Component, { root }: LauncherHost): Promise<boolean> {
  const present = await readIfThere(join(root, daemonFile));
  if (present === null || dockerClaims(component).paths.length === 0) return false;
  const original = (await readOriginals(root)).files[daemonFile];
  // Of a link, nobody knows what it will lead to.
  if (original === undefined || (original !== null && "linkTo" in original)) return true;
  const own = original && (await readIfThere(originalPath(root, original.copy)));
  if (present === own) return false;
  return present !== daemonText(readSettings(dockerSettings, component).daemon) || dataKeys.test(`${present}${own ?? ""}`);
}

/** Whoever is in the group can become root. */
export async function planDockerUsersRemoval(component: Component, host: LauncherHost): Promise<readonly Step[]> {
  const members = (await readGroups(host.root)).find(({ name }) => name === "docker")?.members ?? [];
  const { users } = readSettings(dockerSettings, component);
  return users.filter((user) => members.includes(user)).map((user) => changeGroup(host, user, false));
}

/** An active unit is no proof: its socket may be gone, or the daemon may hang. */
async function planAnswer(host: LauncherHost): Promise<readonly Step[]> {
  const { code } = await host.run(["docker", "version", "--format", "{{.Server.Version}}"]);
  const apply = async (): Promise<void> =>
    void (await runChecked(host, ["systemctl", "restart", "docker.socket", "docker.service"]));
  return code === 0 ? [] : [{ text: "Docker does not answer: restart it", apply }];
}

const changeGroup = (host: LauncherHost, user: string, isWanted: boolean): Step => ({
  text: isWanted
    ? `${user} is not in the group docker: add it`
    : `${user} may no longer use Docker: take it out of the group docker`,
  async apply(change) {
    await change.undo(["gpasswd", isWanted ? "--delete" : "--add", user, "docker"]);
    await runChecked(host, ["gpasswd", isWanted ? "--add" : "--delete", user, "docker"]);
  },
});
