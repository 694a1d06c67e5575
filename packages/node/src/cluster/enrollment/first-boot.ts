/**
 * What a cloud machine does at its first boot. The network comes first, because all else needs it. The login comes
 * before the node, so that a machine whose node does not start can be examined.
 */
import { serverSetupFor } from "@aether/cloud/internal/hetzner/server-setup";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { wantedPackagesIn } from "@aether/core/internal/config/package-settings";
import { mallocDropIn } from "@aether/core/internal/kernel/malloc-variables";
import { withPackages } from "./package-unit.ts";
import { withNeedrestartException, withNodeCheck, type CloudConfig } from "./user-data.ts";
import { denyMetadataSetting, paths } from "./start-script.ts";

export interface CloudCluster {
  readonly settings: CloudSettings;
  /** As the cluster's row has it. */
  readonly configuration: unknown;
}

export interface FirstBoot {
  readonly role: "member" | "agent";
  readonly hasAgent: boolean;
  readonly login?: CloudConfig;
  /** Installs and starts aetherd. */
  readonly node: CloudConfig;
}

const noLogin: CloudConfig = { write_files: [], runcmd: [] };

export function firstBootConfig(
  { role, hasAgent, login = noLogin, node }: FirstBoot,
  cloud: CloudCluster | undefined,
): CloudConfig {
  const guarded = role === "agent" && login !== noLogin ? inOrder(denyMetadata, node) : node;
  const tuned = role === "member" ? inOrder(guarded, tuneAllocator) : guarded;
  const checked = withNodeCheck(hasAgent ? tuned : withNeedrestartException(tuned));
  if (cloud === undefined) return inOrder(login, checked);
  return inOrder(serverSetupFor(cloud.settings), login, withPackages(checked, wantedPackagesIn(cloud.configuration, role), role));
}

/** The metadata service gives out the user data, which has the host key. The unit of a member's agent has this setting already. */
const denyMetadata: CloudConfig = {
  write_files: [{ path: `${paths.unit}.d/metadata.conf`, permissions: "0644", content: `[Service]\n${denyMetadataSetting}\n` }],
  runcmd: [],
};

/** An agent gets these variables when it starts its own bundle. */
const tuneAllocator: CloudConfig = {
  write_files: [{ path: mallocDropIn.path, permissions: "0644", content: mallocDropIn.text }],
  runcmd: [],
};

const inOrder = (...parts: readonly CloudConfig[]): CloudConfig => ({
  write_files: parts.flatMap((part) => part.write_files),
  runcmd: parts.flatMap((part) => part.runcmd),
});
