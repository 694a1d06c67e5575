/** How a domain takes part in an agent. `modules.ts` lists the modules. */
import type { Agent } from "./agent.ts";
import type { AgentHost } from "./host.ts";
import type { NodeWorkOptions } from "./node-work-options.ts";
import type { NodeWork } from "./node-work.ts";
import type { Topics, View, Work } from "./ports.ts";
import type { AgentStreams } from "./workloads/streams/serve.ts";

export interface AgentServices {
  readonly host: AgentHost;
  readonly options: NodeWorkOptions;
  /** The node's workloads, volumes and service names. */
  readonly work: NodeWork;
  readonly streams: AgentStreams;
  readonly dialStream: Parameters<AgentStreams["answer"]>[1];
  /** The view from the disk. */
  readonly stored: View;
  /** Null when the kernel does not tell it. */
  readonly bootId: string | null;
  /** The agent is made after the modules, so call this only in a callback. */
  readonly agent: () => Agent;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  readonly stopAgent: () => void;
}

export interface AgentPart {
  /** Takes the place of `inner`: it passes orders on to it, and adds to what it observes. */
  readonly work?: Work;
  readonly topics?: Topics;
  close?(): Promise<void>;
}

/** `inner` is the work of the modules before this one. */
export type AgentModule = (services: AgentServices, inner: Work) => AgentPart;
