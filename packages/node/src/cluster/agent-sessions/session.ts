/** An agent's session as its member holds it. */
import type { Frame, Link, MemberFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { AgentCertificate } from "./ports.ts";

export type Refusal = Omit<Frame<"refused">, "t">;

export interface Session {
  readonly name: string;
  readonly link: Link;
  readonly certificate: AgentCertificate;
  readonly boot: string;
  /** The IP address that it comes from. */
  readonly address?: string;
  /** Its agent only observes. */
  readonly observeOnly?: boolean;
  /** The lower of the agent's feature level and the cluster's. Its view is rendered for it. */
  readonly level: number;
  /** Each thing of its view as it was sent: its JSON, or the feature level that the agent would need to read it. */
  readonly sent: Map<string, string | number>;
  /** The things of its view that have changed since their last receipt. */
  readonly unanswered: Set<string>;
  /** Cluster time at which it gets a new certificate. */
  renewAt: number;
  /** Whether the agent's row gives the lease to this boot of the agent. */
  holdsName: boolean;
  /** Why the agent cannot follow its view. Its heartbeats do not count then. */
  fault: string | undefined;
  /** The last heartbeat that had a sample, as text: parsed, it is dozens of objects that each garbage collection would copy. */
  telemetry: { readonly beat: string; readonly at: number } | null;
  /** Whether its receipts, or its request to leave, are on their way into the log. */
  recording: boolean;
  leaving: boolean;
}

export const send = (link: Link, frame: MemberFrame): void => link.send(JSON.stringify(frame));

export function refuse(link: Link, { reason, message, hint, retryMs }: Refusal): void {
  send(link, { t: "refused", reason, message, hint, retryMs });
  link.close();
}
