/**
 * A management host's cluster of one (docs/internals/bundles.md). The host is its own provisioner: root runs the commands that an
 * operator runs for a machine without a login, so the cluster scales, upgrades and recovers as any on one's own machines.
 */
import { hash } from "node:crypto";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import {
  claimAddressOf,
  claimUnit,
  clusterFileOf,
  consoleOperator,
  managementHostName,
  managementPaths as paths,
  type ManagementHost,
} from "@aether/core/internal/bundles/claim/management-host";
import { clusterNameDefault, type AetherSettings } from "@aether/core/internal/bundles/components/aether";
import type { BundleFile } from "@aether/core/internal/bundles/format/role-index";
import { clusterName } from "@aether/core/internal/kernel/grammar";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import type { LauncherHost, RunOptions, Step } from "../../launcher/component.ts";
import { LauncherFault } from "../../launcher/events.ts";
import { runChecked } from "../../launcher/host.ts";
import { commandPath, installDaemon } from "./commands.ts";
import { isNode } from "./join.ts";
import { chooseOwnAddress } from "./own-address.ts";

const unitPath = `/etc/systemd/system/${claimUnit}`;

/** How root's own `aether` is run. */
export const asConsole: RunOptions = {
  environment: { AETHER_HOME: paths.home, AETHER_OPERATOR: consoleOperator },
  timeoutMs: 3_600_000,
};

export async function readManagementHost({ root }: LauncherHost): Promise<ManagementHost | null> {
  const text = await readIfThere(join(root, paths.record));
  return text === null ? null : (JSON.parse(text) as ManagementHost);
}

/** Whether this host has started a cluster, or would. */
export const startsCluster = async (host: LauncherHost): Promise<boolean> =>
  (await readManagementHost(host)) !== null || (host.inputs["join-token"] === undefined && !(await isNode(host)));

export async function planManagement(
  settings: AetherSettings,
  release: BundleFile,
  host: LauncherHost,
): Promise<readonly Step[]> {
  // From then on the cluster is its operators': they may move its member, or destroy it.
  if ((await host.inspect(paths.claimed)) !== null) return [];
  const management = (await readManagementHost(host)) ?? describeNew(settings, host);
  const journal = parseJson(
    (await readIfThere(join(host.root, paths.home, "clusters", management.cluster, "bootstrap.json"))) ?? "",
  );
  const isFormed = isRecord(journal) && journal["state"] === "ready";
  return [...(isFormed ? [] : [formCluster(management, release, host)]), ...((await isWaiting(host)) ? [] : [awaitClaim(host)])];
}

function describeNew(settings: AetherSettings, { inputs }: LauncherHost): ManagementHost {
  const cluster = inputs["cluster-name"] ?? settings.cluster_name ?? clusterNameDefault;
  if (!clusterName.pattern.test(cluster))
    throw new LauncherFault("component", `cluster-name must be ${clusterName.expected}`, "choose another one");
  return { cluster, address: chooseOwnAddress(networkInterfaces(), inputs["address"]) };
}

const formCluster = (management: ManagementHost, release: BundleFile, host: LauncherHost): Step => ({
  text: `there is no cluster: start ${management.cluster}, with one member at ${claimAddressOf(management)}`,
  noWayBack: `to remove the cluster: sh /etc/aether/uninstall.sh && rm -r ${paths.home} /var/lib/aether-management`,
  async apply(change) {
    await installDaemon(release, host);
    // Not through the journal: a run that fails later must not open the member, or forget whose cluster it is.
    await runChecked(host, ["mkdir", "-p", "-m", "755", join(paths.record, ".."), join(paths.loopbackOnly, "..")]);
    await writeDurably(join(host.root, paths.loopbackOnly), "[Service]\nEnvironment=AETHER_BIND=127.0.0.1\n");
    await writeDurably(join(host.root, paths.clusterFile), clusterFileOf(management, false));
    await writeDurably(join(host.root, paths.record), JSON.stringify(management));
    // The line holds the member's join token, so it goes by standard input.
    const line = await runChecked(
      host,
      [commandPath, "cluster", "host", "command", managementHostName, "--config", paths.clusterFile],
      asConsole,
    );
    await runChecked(host, ["sh"], { input: line });
    change.note("waiting for the member");
    await runChecked(host, [commandPath, "cluster", "bootstrap", paths.clusterFile], asConsole);
  },
});

const unitText = `[Unit]
Description=Aether waits for its first operator
Wants=network-online.target aetherd.service
After=network-online.target aetherd.service
StartLimitIntervalSec=0

[Service]
Environment=AETHER_HOME=${paths.home}
ExecStart=${commandPath} __await-claim
SyslogIdentifier=aether-claim
RuntimeDirectory=aether-claim
RuntimeDirectoryMode=0700
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
`;

async function isWaiting(host: LauncherHost): Promise<boolean> {
  const holds = async (question: string, unit: string) => (await host.run(["systemctl", question, "--quiet", unit])).code === 0;
  return (
    (await host.inspect(unitPath))?.digest === `sha256:${hash("sha256", unitText)}` &&
    (await host.inspect(paths.bannerLink)) !== null &&
    (await holds("is-enabled", claimUnit)) &&
    (await holds("is-active", claimUnit)) &&
    (await holds("is-active", "aetherd.service"))
  );
}

const awaitClaim = (host: LauncherHost): Step => ({
  text: `nothing waits for the first operator: start ${claimUnit}`,
  noWayBack: "the cluster stays closed until it is claimed",
  async apply(change) {
    await writeDurably(join(host.root, unitPath), unitText);
    await runChecked(host, ["mkdir", "-p", "-m", "755", join(paths.bannerLink, "..")]);
    await runChecked(host, ["ln", "-sf", paths.banner, paths.bannerLink]);
    await runChecked(host, ["systemctl", "enable", claimUnit]);
    // It prints the code, which must reach no event and no log.
    await runChecked(host, [commandPath, "cluster", "claim-code"], asConsole);
    change.note(`the claim code is on the console, and in ${paths.code}; for a new one: sudo aether cluster claim-code`);
  },
});
