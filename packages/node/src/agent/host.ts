/** What the program around an agent hands to it, and how the agent's process fails. */
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { AgentReleases } from "./maintenance/upgrade/ports.ts";
import type { AgentPorts } from "./ports.ts";

export interface AgentHost {
  readonly version: string;
  /** The IP address at which workloads answer, if a person has named one. */
  readonly workloadHost?: string | undefined;
  /** AETHER_NETWORK_ENDPOINT, if it is set: "IP" or "IP:PORT". */
  readonly networkEndpoint?: string | undefined;
  /** AETHER_DNS_UPSTREAM, if it is set. */
  readonly upstreams?: readonly HostPort[] | undefined;
  readonly dnsPort?: number | undefined;
  /** "off", "auto", or the path of a device. */
  readonly watchdog?: string;
  /** "off", "auto", or the path of a program that reboots the host. */
  readonly reboot?: string;
  /** AETHER_ROOT: in tests, the folder that stands for the host's disk. */
  readonly root?: string | undefined;
  /** The state folder of the member on this machine, if this is its agent. */
  readonly memberFolder?: string | undefined;
  /** Without it the agent takes no upgrade. */
  readonly releases?: AgentReleases;
  readonly log: AgentPorts["log"];
  /** Its lines from an index on, or with null the newest. */
  readonly readLog: (from: number | null, limit: number) => readonly { readonly index: number; readonly line: string }[];
}

export interface AgentDisk {
  /** Replaces a file whole, with mode 0600. */
  readonly writeDurably: (path: string, text: string) => Promise<void>;
  /** The lock, or who holds it. Makes the missing folders above it, with mode 0700. */
  readonly takeLock: (path: string) => Promise<{ release(): Promise<void> } | { readonly pid: number }>;
}

export class AgentFault extends Error {
  readonly kind: "configuration" | "damaged" | "in-use";
  readonly hint: string;

  constructor(kind: AgentFault["kind"], message: string, hint: string) {
    super(message);
    this.kind = kind;
    this.hint = hint;
  }
}
