/** The component `aether_ops`: the daemon that runs Aether OnRamp's playbooks, and the password with which they log in. */
import { lstat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { aetherOpsSettings, daemonAccount, onrampFolder } from "@aether/core/internal/bundles/components/aether-ops";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { ifMissing, readIfThere } from "@aether/system/internal/durable-file";
import { findOwner } from "../launcher/accounts.ts";
import type { LauncherHost, Planner, Step } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";
import { runChecked } from "../launcher/host.ts";
import { findFile, planEach, planFile, planRemoval, readSettings } from "../launcher/steps.ts";
import { planUnit, planUnitEnd, reloadSystemd } from "./units.ts";

const unit = "aether-ops.service";
const passwordFile = "/etc/aether-ops/onramp-password";
const inventoryFile = `${onrampFolder}/hosts.ini`;

export const planAetherOps: Planner = async (component, host) => {
  const { onrampUser } = readSettings(aetherOpsSettings, component);
  const password = host.inputs["onramp-password"] ?? (await readIfThere(join(host.root, passwordFile))) ?? "";
  if (!/^\P{Cc}+$/u.test(password))
    throw new LauncherFault(
      "preflight",
      `OnRamp needs the password of ${onrampUser}, on one line`,
      "add --secret onramp-password=FILE",
    );
  const daemon = [
    ...(await planFile(host, passwordFile, password, { mode: 0o640, owner: `root:${daemonAccount}` })),
    ...(await planFile(host, "/usr/local/bin/aether-ops", findFile(component, "aether-ops"), { mode: 0o755 })),
    ...(await planFile(host, `/etc/systemd/system/${unit}`, findFile(component, unit))),
  ];
  const template = component.files.find(({ name }) => name === "hosts.ini");
  // The daemon and the operator add hosts to the inventory, so the bundle only gives its first content.
  const needsInventory = template !== undefined && (await host.inspect(inventoryFile)) === null;
  const writeInventory: Step = {
    text: `${inventoryFile} is missing: write it`,
    async apply(change) {
      const text = (await host.read(findFile(component, "hosts.ini"))).toString();
      await change.write(inventoryFile, withLogin(text, onrampUser, password), { mode: 0o640, owner: daemonAccount });
    },
  };
  return [
    ...(needsInventory ? [writeInventory] : []),
    ...(await planEach([dirname(onrampFolder), onrampFolder], (folder) => planOwner(host, folder))),
    ...daemon,
    ...(daemon.length > 0 ? [reloadSystemd(host)] : []),
    ...(await planUnit(host, unit, daemon.length > 0)),
  ];
};

export async function planAetherOpsRemoval(host: LauncherHost): Promise<readonly Step[]> {
  const paths = [passwordFile, "/usr/local/bin/aether-ops", `/etc/systemd/system/${unit}`];
  const removals = await planEach(paths, (path) => planRemoval(host, path));
  return [...(await planUnitEnd(host, unit)), ...removals, ...(removals.length > 0 ? [reloadSystemd(host)] : [])];
}

/** Sets the login of each host's line. Ansible splits such a line as a shell does. */
export const withLogin = (inventory: string, user: string, password: string): string =>
  inventory.replaceAll(/^[ \t]*[\w.-]+[ \t][^\n#;]*\bansible_host=.*$/gm, (line) => {
    const rest = line.replaceAll(/[ \t]+(?:ansible_(?:user|password|sudo_pass)=(?:'[^']*'|"[^"]*"|\S*)|#.*)/g, "").trimEnd();
    // Ansible then reads the value as Python, where 1e3 would be a number: so it is a text in JSON's quotes.
    const value = quoted(JSON.stringify(password));
    return `${rest} ansible_user=${user} ansible_password=${value} ansible_sudo_pass=${value}`;
  });

/** The daemon makes files in these folders, which the launcher has made for root. */
async function planOwner(host: LauncherHost, folder: string): Promise<readonly Step[]> {
  const found = await lstat(join(host.root, folder)).catch(ifMissing(null));
  const owner = await findOwner(host.root, daemonAccount);
  if (found === null || found.uid === owner?.uid) return [];
  const chown = (to: string) => ["chown", "--no-dereference", to, join(host.root, folder)] as const;
  const apply: Step["apply"] = async (change) => {
    await change.undo(chown(`${found.uid}:${found.gid}`));
    await runChecked(host, chown(`${daemonAccount}:`));
  };
  return [{ text: `${folder} does not belong to ${daemonAccount}: give it to that user`, apply }];
}
