/** An agent's session as its member holds it. */
import type { Frame, Link, MemberFrame } from "@aether/core/agent-protocol/frames";
import type { AgentCertificate } from "./ports.ts";

export type Refusal = Omit<Frame<"refused">, "t">;

export interface Session {
  readonly name: string;
  readonly link: Link;
  readonly certificate: AgentCertificate;
  readonly boot: string;
  /** At which its view is rendered. */
  readonly level: number;
  /** Each thing of its view as it was sent: JSON, or the level that it needs. */
  readonly sent: Map<string, string | number>;
  /** Cluster times: when it gets a new certificate, and from when a lease. */
  renewAt: number;
  leaseFrom: number;
  telemetry: { readonly sample: unknown; readonly at: number } | null;
  /** Whether receipts of it are being recorded. */
  recording: boolean;
}

export const send = (link: Link, frame: MemberFrame): void => link.send(JSON.stringify(frame));

export function refuse(link: Link, { reason, message, hint }: Refusal): void {
  send(link, { t: "refused", reason, message, hint });
  link.close();
}
