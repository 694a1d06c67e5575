/** Opens the private network's UDP port in a cloud's firewall, with the credentials of whoever runs the command. */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { cloudProvider } from "./cloud-provider.ts";
import { provider } from "./provider-call.ts";

/** A failure is only a warning: the firewall may be somebody else's to change, or be open already. */
export async function openTunnelPort(name: string, settings: CloudSettings, port: number, shell: Shell): Promise<void> {
  try {
    const opening = cloudProvider(name, settings, shell).openTunnelPort?.(port);
    const changed = opening === undefined ? [] : await provider(opening);
    if (changed.length > 0) shell.err(`opened UDP port ${port} between the machines: ${changed.join(", ")}\n`);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const remedy = `open it between the machines as docs/guides/providers/${settings.provider}.md says`;
    shell.err(`warning: UDP port ${port} may be closed at ${settings.provider} (${error.message}); ${remedy}\n`);
  }
}
