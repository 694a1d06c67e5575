/** For clusters whose machines have neither WireGuard, nor a package source, nor a network stack of their own. */
import { readFileSync, writeFileSync } from "node:fs";
import { cloudNames } from "@aether/core/internal/config/cloud-settings";

/** The cluster file, without the private network and what a new cluster installs or creates. The file's own keys stay. */
export function declineDefaults(file: string): string {
  const has = (provider: string): boolean => file.includes(`provider = "${provider}"`);
  let text = file.includes("[network]") ? file : `${file}\n[network]\nmode = "off"\nprivate_ports = false\n`;
  if (has("hosts")) text = turnOff(text, "cloud", "standard_packages");
  if (cloudNames.some(has)) text = turnOff(turnOff(text, "cloud", "agent_login"), "cloud", "create_identity");
  return has("hetzner") ? turnOff(text, "hetzner", "create_network") : text;
}

/** For a cluster file in a cloud whose machines are folders, which have no block devices. */
export function useLocalVolumes(path: string): void {
  const text = readFileSync(path, "utf8").replace(/^volumes = .*\n/m, "");
  writeFileSync(path, text.replace("[cloud]\n", '[cloud]\nvolumes = "local"\n'));
}

function turnOff(text: string, section: string, key: string): string {
  if (text.includes(key)) return text;
  const header = `[${section}]\n`;
  return (text.includes(header) ? text : `${text}\n${header}`).replace(header, `${header}${key} = false\n`);
}
