/**
 * Builds what a provisioner, which is the bootstrap command or the leader, needs for each new node (docs/internals/cluster.md).
 * First comes the machine to request from the provider. Its user data has the join file, which tells it what to become, and a token that is
 * derived from the cluster secret. Once a member's machine runs, it gets the join bundle: its configuration, certificate and secrets. The
 * "bundle" of `bundleUrl` is another thing: the archive with Aether's programs.
 */
import { programPath } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { ProgramOffer } from "@aether/core/internal/cluster/cloud-instance/events";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { agentLabels, nodeLabels } from "@aether/cloud/internal/contract/labels";
import type { InstanceSpec, MachineSpec } from "@aether/cloud/internal/contract/provider";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { makeToken, secretHash } from "../../agent/link/keys.ts";
import { deriveCa, type ClusterCa } from "../../base/pki/cluster-ca.ts";
import { certificateFingerprint, type JoinFile } from "./join-file.ts";
import type { JoinBundle, SecretFiles } from "./join-bundle.ts";
import { parseBundleUrl, type Bundle, type ProgramSource } from "./start-script.ts";
import { deriveAgentSecret, deriveHostKey, deriveJoinToken, deriveProgramToken } from "./join-token.ts";
import { agentCloudConfig, anyReleaseConfig, userDataOf, withMemberAgent, type AgentStart } from "./user-data.ts";
import { firstBootConfig, type CloudCluster } from "./first-boot.ts";
import { hostKeyLabels, loginConfig } from "./machine-login.ts";

type Encoded = typeof NodeFile.Encoded;

export interface JoinsGiven {
  readonly cluster: { readonly id: string; readonly name: string };
  /** The cluster id for labels, where a recovery has made it differ from `cluster.id`. */
  readonly ownerId?: string | undefined;
  /** The cluster secret. */
  readonly secret: Redacted;
  /** The part of the cluster's CloudSettings that a join file needs. */
  readonly settings: { readonly nodePort: number; readonly bundleUrl: string | null; readonly agentLogin?: boolean };
  /** The machine to request for a zone and size; absent for machines that exist already. */
  readonly machineOf?: (place: Place & { readonly node?: string }) => MachineSpec;
  /** In place of `settings.bundleUrl`, where a node's pool may have its own. */
  readonly bundleUrlOf?: (node: string) => string | null;
  /** The daemon's own settings, as the node's file has them. */
  readonly daemon: Pick<Encoded, "raft" | "history" | "backup">;
  /** What the nodes get beside the cluster secret. */
  readonly files: Omit<SecretFiles, "clusterSecret">;
  /** Whether the machines of members get an agent too. */
  readonly memberAgents?: boolean;
  /** Decides the network and the packages of the machines. */
  readonly cloud?: CloudCluster;
}

/** Where and how large. */
export interface Place {
  readonly zone: string;
  readonly size: string;
}

/** One try at making a machine for a node. Each has a token of its own. */
export interface Attempt {
  readonly node: string;
  readonly attempt: number;
}

interface WantedMachine extends Attempt, Place {
  /** Set for an agent's machine, with the addresses of the members to join. */
  readonly agent?: { readonly join: readonly string[] };
  /** For a machine that fetches the program from the members. */
  readonly program?: ProgramOffer | undefined;
}

export interface Joins {
  readonly joinFileOf: (who: Attempt) => JoinFile;
  /**
   * The machine to request. Every process gets the same spec for the same node, attempt and place, so the provider finds an earlier
   * request's machine again.
   */
  readonly specOf: (who: WantedMachine) => InstanceSpec;
  /** A member's spec without a machine and without user data, for a host that exists already. */
  readonly hostSpecOf: (who: Attempt) => Omit<InstanceSpec, "userData">;
  /** The hash of the join token in the user data of an agent's machine. */
  readonly agentTokenHash: (who: Attempt) => string;
  /** The hash of the token with which a machine fetches the program. */
  readonly programTokenHash: (who: Attempt) => string;
  /**
   * A member's join bundle. `advertise` is "host:port" as the provider showed it. `seeds` are the members that it asks first: all nodes of a
   * new cluster, or those that run.
   */
  readonly identityOf: (who: {
    readonly node: string;
    readonly member: number;
    readonly advertise: string;
    readonly seeds: Encoded["seeds"];
  }) => JoinBundle;
}

/** A member's certificate is meant to outlast its machine. */
const memberDays = 3650;

/** Throws a RangeError on a bundle URL that is none. */
export async function makeJoins(g: JoinsGiven): Promise<Joins> {
  const ca = await deriveCa(reveal(g.secret), g.cluster.name);
  const caFingerprint = certificateFingerprint(ca.certificate);
  const usualBundle = bundleAt(g.settings.bundleUrl);
  const joinFileOf: Joins["joinFileOf"] = ({ node, attempt }) => ({
    cluster: g.cluster,
    node,
    attempt,
    port: g.settings.nodePort,
    caFingerprint,
    token: deriveJoinToken(g.secret, { clusterId: g.cluster.id, node, attempt }),
  });
  const owner = { name: g.cluster.name, id: g.ownerId ?? g.cluster.id };
  const agentToken = (who: Attempt) =>
    makeToken(g.cluster.id, ca.certificate, reveal(deriveAgentSecret(g.secret, { ...who, clusterId: g.cluster.id })));
  const hostSpecOf: Joins["hostSpecOf"] = ({ node, attempt }) => ({
    key: { cluster: g.cluster.name, node, attempt },
    name: node,
    address: `*:${g.settings.nodePort}`,
    labels: nodeLabels(owner, node),
  });
  return {
    joinFileOf,
    hostSpecOf,
    agentTokenHash: (who) => agentToken(who).hash,
    programTokenHash: (who) => secretHash(programToken(g, who)),
    specOf: (who) => {
      const { node, zone, size } = who;
      const named = hostSpecOf(who);
      const machine = g.machineOf?.({ zone, size, node });
      const agent = who.agent && { name: node, join: who.agent.join, token: redact(agentToken(who).text) };
      const bundle = g.bundleUrlOf === undefined ? usualBundle : bundleAt(g.bundleUrlOf(node));
      const start = { who, joinFile: joinFileOf(who), agent, bundle };
      const { userData, labels } = buildBoot(g, start, ca);
      if (agent === undefined) return { ...named, ...(machine && { machine }), labels: { ...named.labels, ...labels }, userData };
      return {
        ...named,
        ...(machine && { machine: agentMachine(machine) }),
        labels: { ...agentLabels(owner, node), ...labels },
        userData,
      };
    },
    identityOf: ({ node, member, advertise, seeds }) => ({
      configuration: {
        cluster: g.cluster,
        node: { name: node, member },
        listen: { host: "0.0.0.0", port: g.settings.nodePort },
        advertise,
        seeds,
        ...g.daemon,
      },
      ca: ca.certificate,
      certify: (publicKey) => certify(ca, g.cluster.id, node, advertise, publicKey),
      files: { ...g.files, clusterSecret: g.secret },
    }),
  };
}

function bundleAt(url: string | null): Bundle | null {
  const bundle = url === null ? null : parseBundleUrl(url);
  if (bundle === null && url !== null) throw new RangeError("bundle_url is not https://…#sha256=HEX");
  return bundle;
}

/** What a machine's node starts from. `agent` is undefined for a member. */
interface NodeStart {
  readonly who: WantedMachine;
  readonly joinFile: JoinFile;
  readonly agent: AgentStart | undefined;
  readonly bundle: Bundle | null;
}

type Boot = Pick<InstanceSpec, "userData" | "labels">;

function buildBoot(g: JoinsGiven, { who, joinFile, agent, bundle }: NodeStart, ca: ClusterCa): Boot {
  const source = bundle ?? programSource(g, who);
  const hostKey = deriveHostKey(g.secret, { ...who, clusterId: g.cluster.id });
  const hasAgent = agent !== undefined || g.memberAgents === true;
  const role = agent === undefined ? "member" : "agent";
  const node =
    agent === undefined ? withMemberAgent(anyReleaseConfig(joinFile, source), hasAgent) : agentCloudConfig(agent, source);
  if (role === "agent" && g.settings.agentLogin !== true)
    return { userData: userDataOf(firstBootConfig({ role, hasAgent, node }, g.cloud)), labels: {} };
  const config = firstBootConfig({ role, hasAgent, node, login: loginConfig(hostKey, ca.certificate) }, g.cloud);
  return { userData: userDataOf(config), labels: hostKeyLabels(hostKey) };
}

function programSource(g: JoinsGiven, who: WantedMachine): ProgramSource {
  if (who.program === undefined) return "bootstrap";
  return { members: who.program.from, path: `${programPath}${who.node}/${programToken(g, who)}`, sha256: who.program.sha256 };
}

const programToken = (g: JoinsGiven, who: Attempt): string =>
  reveal(deriveProgramToken(g.secret, { ...who, clusterId: g.cluster.id }));

/** An agent's machine gets neither the members' cloud identity, which can read the cluster secret, nor their small placement group. */
const agentMachine = ({ identity: _identity, placementGroup: _group, ...machine }: MachineSpec): MachineSpec => machine;

function certify(ca: ClusterCa, clusterId: string, node: string, advertise: string, publicKey: string): Promise<string> {
  const host = advertise.replace(/:\d+$/, "").replaceAll(/[[\]]/g, "");
  const hosts = [...new Set(["127.0.0.1", "localhost", host])];
  return ca.certify({ clusterId, role: "member", name: node, hosts, days: memberDays }, publicKey);
}
