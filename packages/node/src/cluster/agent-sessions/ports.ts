/** What a member needs in order to serve agents. The daemon, the simulator and the bench differ only in these. */
import type { Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { Clock } from "@aether/raft/internal/types";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";

export interface AgentKey {
  /** The key's digest, as the agent's row holds it. */
  readonly digest: string;
  /** In the form that {@link Authority.certify} takes. */
  readonly publicKey: string;
}

/** What a certificate of the role `agent` says, which the CA signed and whose key the peer holds. Times are Unix milliseconds. */
export interface AgentCertificate extends AgentKey {
  readonly name: string;
  readonly clusterId: string;
  readonly from: number;
  readonly until: number;
  /** The pin of the CA that signed it. */
  readonly issuer?: string;
}

export const certificateDays = 7;

/** The cluster's CA. */
export interface Authority {
  /** PEM. */
  readonly ca: string;
  /** Null unless it is a request for a P-256 key, signed by that key. */
  readRequest(request: string): Promise<AgentKey | null>;
  /** Issues a certificate that is valid for {@link certificateDays}. */
  certify(name: string, publicKey: string): Promise<string>;
  sign(statement: string): Promise<string>;
}

/** A member's report to the leader: the agents from which it has unconfirmed heartbeats. */
export interface Heard {
  /** Names the member and this start of it. */
  readonly relay: string;
  readonly names: readonly string[];
}

/** The leader's answer. It counts once `index` is applied. All get a lease but those `withheld`. */
export interface Confirmation {
  readonly index: number;
  readonly withheld: readonly string[];
  /** A node may have been silent for long and yet is not lost, since grace times have put that off. */
  readonly unsure?: boolean;
}

export interface ConfirmedSession {
  readonly name: string;
  readonly link: Link;
  readonly certificate: AgentCertificate;
  readonly fault: string | undefined;
}

export interface SessionPorts {
  readonly clusterId: string;
  /** {@link Heard.relay}. */
  readonly relay: string;
  readonly registry: Registry;
  readonly store: Pick<EventStore, "world" | "applied" | "onApplied">;
  /** Both answer within the deadline, here or through the leader. */
  readonly gateway: {
    settle(s: Submission, deadlineMs: number): Promise<Answer>;
    barrier(deadlineMs: number): Promise<number | Rejection>;
  };
  /** This member's name. */
  readonly node: string;
  /** Null when no leader confirmed it within a few seconds. */
  readonly notifyLeader: (heard: Heard) => Promise<Confirmation | null>;
  /**
   * The CA that signs; rejects with why this member cannot sign. With "shows", it is the CA of this member's own certificate, which more
   * agents trust during a CA rotation.
   */
  readonly authority: (duty?: "shows") => Promise<Authority>;
  /** After each confirmation. `renew` sends a new certificate, and says whether it could. */
  readonly onConfirmed?: (session: ConfirmedSession, renew: () => Promise<boolean>) => void;
  readonly timers: Clock;
  /** Cluster time, in Unix milliseconds. */
  readonly clock: { readonly now: () => number };
  readonly log: Log;
  /** For the audit of refusals. */
  readonly onRefused: (what: string, identity: string, address: string) => void;
}

/** The deadline of a read barrier or a command. It is shorter than the time that an agent waits for its answer. */
export const deadlineMs = 4_000;
