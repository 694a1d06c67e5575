/** The component `rke2`, installed as https://docs.rke2.io/install/airgap describes it. It is installed when its node is Ready. */
import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { rke2AgentKeys } from "@aether/core/internal/bundles/components/rke2-keys";
import { rke2Settings, type Rke2Settings } from "@aether/core/internal/bundles/components/rke2";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { waitUntil } from "@aether/system/internal/wait";
import type { LauncherHost, Planner, Step } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { lastLines } from "../launcher/host.ts";
import { planEach, planFile, planRemoval, readSettings } from "../launcher/steps.ts";
import { decideJoin, formatJoin, hasJoined, readJoin, rke2Paths, type Rke2Join } from "./rke2-join.ts";
import { planUnit, planUnitEnd, reloadSystemd } from "./units.ts";

const readyMs = 900_000;

export const planRke2: Planner = async (component, host, previous) => {
  const settings = readSettings(rke2Settings, component);
  const wanted = await decideJoin(host, settings.mode, previous !== undefined);
  const before = await readJoin(host.root);
  const upgrade =
    previous === undefined || !hasJoined(host.root) ? null : checkUpgrade(readSettings(rke2Settings, previous), settings);
  const unit = wanted.mode === "agent" ? "rke2-agent.service" : "rke2-server.service";
  const other = wanted.mode === "agent" ? "rke2-server.service" : "rke2-agent.service";
  const release = await planRelease(host, component, previous);
  const configure = await planConfiguration(host, settings, wanted);
  const joining = await planFile(host, rke2Paths.join, formatJoin(wanted), { mode: 0o600 });
  // A node that has joined keeps its own list of servers, so a new address alone is no reason to restart it.
  const isAddressOnly =
    before !== null && hasJoined(host.root) && formatJoin({ ...before, server: wanted.server }) === formatJoin(wanted);
  const isOutdated =
    release.length + configure.length > 0 || (joining.length > 0 && !isAddressOnly) || (await runsReplacedProgram(host, unit));
  // Stopping a server that has joined could cost etcd its quorum, so a later failure must not take the start back.
  const noWayBack = hasJoined(host.root) ? upgrade : "the node stays in the RKE2 cluster";
  const start = await planUnit(host, unit, isOutdated);
  return [
    ...(await planUnitEnd(host, other)),
    ...release,
    ...configure,
    ...joining,
    ...(release.length > 0 ? [reloadSystemd(host)] : []),
    ...start.map((step) => (noWayBack === null ? step : { ...step, noWayBack })),
    ...(start.length > 0 || (await findObstacle(host, settings)) !== null ? [awaitReady(host, settings, unit)] : []),
  ];
};

const placeOf = (name: string): string => name.replace(/^release\//, "/usr/local/").replace(/^images\//, `${rke2Paths.images}/`);

async function planRelease(host: LauncherHost, { files }: Component, previous: Component | undefined): Promise<readonly Step[]> {
  const dropped = previous?.files.filter(({ name }) => !files.some((file) => file.name === name)) ?? [];
  return [
    ...(await planEach(dropped, ({ name }) => planRemoval(host, placeOf(name)))),
    ...(await planEach(files, (file) =>
      planFile(host, placeOf(file.name), file, { mode: file.name.startsWith("release/bin/") ? 0o755 : 0o644 }),
    )),
  ];
}

async function planConfiguration(
  host: LauncherHost,
  { config }: Rke2Settings,
  { mode, token, agentToken }: Rke2Join,
): Promise<readonly Step[]> {
  const keys = Object.keys(config).filter((key) => mode !== "agent" || rke2AgentKeys.has(key));
  // JSON's texts and lists are YAML too.
  const text = keys.map((key) => `${key}: ${JSON.stringify(config[key])}\n`).join("");
  const planToken = (path: string, value: string | undefined) =>
    value === undefined ? [] : planFile(host, path, `${value}\n`, { mode: 0o600 });
  return [
    ...(await planFile(host, rke2Paths.config, `# From the role bundle. Your own keys go into config.yaml.d.\n${text}`, {
      mode: 0o600,
    })),
    ...(await planToken(rke2Paths.token, token)),
    ...(await planToken(rke2Paths.agentToken, agentToken)),
  ];
}

/** Why the step from one version to another has no way back, or null. Throws for one that Kubernetes' version skew policy forbids. */
function checkUpgrade({ version: from }: Rke2Settings, { version: to }: Rke2Settings): string | null {
  const distance = Number(to.split(".")[1]) - Number(from.split(".")[1]);
  if (distance === 0) return null;
  if (distance === 1) return "Kubernetes cannot go back to an earlier minor version";
  const hint =
    distance > 0
      ? "install a role bundle of each minor version between them"
      : "restore a snapshot of etcd, as RKE2's manual describes";
  throw new LauncherFault("preflight", `RKE2 cannot go from ${from} to ${to}`, hint);
}

/** After a run that was cut between replacing the program and restarting it. */
async function runsReplacedProgram(host: LauncherHost, unit: string): Promise<boolean> {
  const { stdout } = await host.run(["systemctl", "show", "--property=MainPID", unit]);
  const path = await readlink(join(host.root, `proc/${/^MainPID=(\d+)$/m.exec(stdout)?.[1] ?? 0}/exe`)).catch(() => "");
  return path.endsWith(" (deleted)");
}

/** Null when the node is Ready. It asks with the kubelet's own certificate, which agents have too. */
async function findObstacle(host: LauncherHost, { config }: Rke2Settings): Promise<string | null> {
  const ask = (path: string, ...words: string[]) =>
    host.run([
      `${rke2Paths.programs}/kubectl`,
      `--kubeconfig=${rke2Paths.kubeconfig}`,
      "--request-timeout=10s",
      "--cache-dir=",
      ...words,
      `--output=jsonpath={${path}}`,
    ]);
  const user = await ask(".status.userInfo.username", "auth", "whoami");
  const name = /^system:node:(\S+)/.exec(user.stdout)?.[1];
  if (name === undefined) return `no server has accepted it (${lastLines(user.stderr, 1)})`;
  const { code, stdout, stderr } = await ask('.status.conditions[?(@.type=="Ready")].status', "get", "node", name);
  if (code !== 0) return `it is not registered (${lastLines(stderr, 1)})`;
  // Without a network plugin no node becomes Ready.
  return stdout.trim() === "True" || [config["cni"]].flat().includes("none") ? null : `see kubectl describe node ${name}`;
}

const awaitReady = (host: LauncherHost, settings: Rke2Settings, unit: string): Step => ({
  text: "the RKE2 node is not known to be Ready: wait for it",
  async apply() {
    const polling = { isDone: (found: string | null) => found === null, everyMs: 2_000, signal: host.signal };
    const obstacle = await waitUntil(() => findObstacle(host, settings), readyMs, polling);
    if (obstacle === null) return;
    const message = `the node is not Ready after ${readyMs / 60_000} minutes: ${obstacle}`;
    throw new LauncherFault("component", message, `see journalctl -u ${unit}`);
  },
});
