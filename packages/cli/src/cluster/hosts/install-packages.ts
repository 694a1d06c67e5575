/** Installs a host's packages over ssh, before it gets a node. */
import type { Logins } from "@aether/cloud/internal/hosts/logins";
import { preamble } from "@aether/cloud/internal/hosts/scripts";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import {
  failureRemedy,
  formatFailures,
  installPackagesScript,
  installTimeoutMs,
  parseFailures,
} from "@aether/core/internal/config/package-script";
import { noPackages, wantsPackages, type WantedPackages } from "@aether/core/internal/config/package-settings";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

/** Without the private network's packages a node could run nothing, so their failure stops the command. Any other is a warning. */
export async function installPackages(
  logins: Pick<Logins, "run">,
  host: Host,
  wanted: WantedPackages,
  warn: (text: string) => void,
): Promise<void> {
  const networkFault =
    wanted.network === "wireguard" ? await tryInstall(logins, host, { ...noPackages, network: "wireguard" }) : null;
  if (networkFault !== null) {
    const hint = 'install them by hand; or do without the private network: [network] mode = "off"; no node was installed';
    throw new Failure(exit.failed, `${host.name} cannot install the private network's packages: ${networkFault}`, hint);
  }
  const fault = await tryInstall(logins, host, wanted);
  if (fault !== null) warn(`${host.name}, packages: ${fault}; ${failureRemedy}`);
}

/** Resolves with the fault, or null. */
async function tryInstall(logins: Pick<Logins, "run">, host: Host, wanted: WantedPackages): Promise<string | null> {
  if (!wantsPackages(wanted)) return null;
  try {
    const script = `${preamble}${installPackagesScript(wanted)} || true`;
    const failures = parseFailures(await logins.run(host, "install packages", script, undefined, installTimeoutMs));
    return failures.length === 0 ? null : printable(formatFailures(failures));
  } catch (error) {
    return errorText(error);
  }
}
