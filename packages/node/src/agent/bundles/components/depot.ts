/** Enters the bundles that a management bundle carries in the catalogue of the cluster that this host has started. */
import { mkdir, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { managementPaths } from "@aether/core/internal/bundles/claim/management-host";
import { depotSettings, type DepotSettings } from "@aether/core/internal/bundles/components/depot";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { folderInDepot } from "../../../host/role-bundle/layout.ts";
import { readSigners, signersPath } from "../launcher/admit.ts";
import type { HostChange, LauncherHost, Planner } from "../launcher/component.ts";
import { runChecked } from "../launcher/host.ts";
import { readSettings } from "../launcher/steps.ts";
import { commandPath } from "./aether/commands.ts";
import { asConsole, readManagementHost, startsCluster } from "./aether/management.ts";

type Carried = DepotSettings["bundles"];

/** Links into the launcher's store, for the time of the push. */
const folder = "/var/lib/aether-management/depot";
const pushTries = 4;

export const planDepot: Planner = async (component, host, previous) => {
  // After the claim the catalogue is the operators': what they have removed stays out, and a repair needs no cluster.
  const isClaimed = (await host.inspect(managementPaths.claimed)) !== null;
  const pushed = isClaimed && previous !== undefined ? readSettings(depotSettings, previous).bundles : [];
  const fresh = newerThan(pushed, readSettings(depotSettings, component).bundles);
  if (fresh.length === 0 || !(await startsCluster(host))) return [];
  const held = await readCatalogue(host);
  const missing = newerThan(held ?? [], fresh);
  if (missing.length === 0) return [];
  const names = missing.map(({ role, version }) => `${role} ${version}`).join(", ");
  return [
    {
      text: held === null ? `no cluster answers: push ${names} when it does` : `the catalogue lacks ${names}: push`,
      noWayBack: "to take one out again: aether bundle remove ROLE:VERSION",
      apply: (change) => push(missing, component, host, change),
    },
  ];
};

const newerThan = (held: Carried, bundles: Carried): Carried =>
  bundles.filter(({ role, sequence }) => !held.some((one) => one.role === role && one.sequence >= sequence));

async function readCatalogue(host: LauncherHost): Promise<Carried | null> {
  const cluster = (await readManagementHost(host))?.cluster;
  if (cluster === undefined) return null;
  const answer = parseJson(
    (await host.run([commandPath, "bundle", "list", "-o", "json", "--context", cluster], asConsole)).stdout,
  );
  return isRecord(answer) && Array.isArray(answer["bundles"]) ? (answer["bundles"] as Carried) : null;
}

async function push(bundles: Carried, { files }: Component, host: LauncherHost, change: HostChange): Promise<void> {
  const cluster = (await readManagementHost(host))?.cluster ?? "";
  const aether = (...words: readonly string[]) => runChecked(host, [commandPath, ...words, "--context", cluster], asConsole);
  // The catalogue takes only what the cluster's signers have signed. A new cluster trusts those whom its host trusts.
  if ((await aether("cluster", "signer", "show", "--raw")) === "") {
    const threshold = (await readSigners(signersPath(host.root)))?.threshold ?? 1;
    await aether("cluster", "signer", "set", signersPath("/"), "--threshold", `${threshold}`);
  }
  const place = join(host.root, folder);
  await rm(place, { recursive: true, force: true });
  try {
    for (const file of files) {
      await mkdir(dirname(join(place, file.name)), { recursive: true });
      await symlink(await change.stage(file), join(place, file.name));
    }
    for (const bundle of bundles) {
      change.note(`pushing ${bundle.role} ${bundle.version}`);
      // On a slow host the member may miss a request's deadline. Each push goes on where the last one ended.
      for (let tries = 1; ; tries++) {
        const pushed = aether("bundle", "push", folderInDepot(folder, bundle));
        if (tries === pushTries) await pushed;
        if (await succeeds(pushed)) break;
      }
    }
  } finally {
    await rm(place, { recursive: true, force: true });
  }
}
