/** For clusters whose machines have neither WireGuard, nor a package source, nor a network stack of their own. */
import { cloudNames } from "@aether/core/internal/config/cloud-settings";

/** The cluster file, without the private network and what a new cluster installs or creates. The file's own keys stay. */
export function declineDefaults(file: string): string {
  const has = (provider: string): boolean => file.includes(`provider = "${provider}"`);
  let text = file.includes("[network]") ? file : `${file}\n[network]\nmode = "off"\nprivate_ports = false\n`;
  if (has("hosts")) text = turnOff(text, "cloud", "standard_packages");
  if (cloudNames.some(has)) text = turnOff(turnOff(text, "cloud", "agent_login"), "cloud", "create_identity");
  return has("hetzner") ? turnOff(text, "hetzner", "create_network") : text;
}

function turnOff(text: string, section: string, key: string): string {
  if (text.includes(key)) return text;
  const header = `[${section}]\n`;
  return (text.includes(header) ? text : `${text}\n${header}`).replace(header, `${header}${key} = false\n`);
}
