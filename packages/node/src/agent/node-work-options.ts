/** What the work of a real node needs from the agent's process. */
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { AgentFolder } from "./folder.ts";
import type { AgentPorts } from "./ports.ts";
import type { ArtifactCache } from "./workloads/artifacts/cache.ts";
import type { MigrationLink } from "./workloads/migration/ports.ts";
import type { FetchSecrets } from "./workloads/resources/fetch-secrets.ts";

export interface NodeWorkOptions extends Pick<AgentPorts, "boot" | "clock" | "log"> {
  readonly node: string;
  /** The id of the cluster that the agent first joined. */
  readonly origin?: string;
  readonly folder: AgentFolder;
  /** The agent's private key, which seals secrets. */
  readonly key: string;
  readonly artifacts: Pick<ArtifactCache, "fetch" | "keepOnly">;
  /** Without it the node has only its own files. */
  readonly fetchSecrets?: FetchSecrets;
  readonly fetchStaleSecrets?: FetchSecrets;
  /** The data folder was made on another machine. */
  readonly isOtherMachine?: boolean;
  /** The IP address at which workloads answer. */
  readonly address: () => Promise<string>;
  readonly sensors: () => Pick<Telemetry, "temperatures" | "wear">;
  /** "auto", or the path of a device. Default: "off". */
  readonly watchdog?: string | undefined;
  /** Where other names than the cluster's are resolved. Default: by the node's resolv.conf. */
  readonly upstreams?: readonly HostPort[] | undefined;
  /** Of the node's resolver. Default: 53. */
  readonly dnsPort?: number | undefined;
  /** The state folder of the member on this machine, if this is its agent. */
  readonly memberFolder?: string | undefined;
  /** Without it the node's machines do not migrate. */
  readonly link?: MigrationLink;
  readonly onChange: () => void;
}
