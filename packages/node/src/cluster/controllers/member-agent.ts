/**
 * Applies `[members]` of the configuration to this member's own node, on a host or in a cloud: it lets the agent beside it join, and opens
 * its entrance. So a machine that the leader creates needs no operator. On a local cluster the CLI does this.
 * The member invites its agent by writing a join token into a file (`MemberAgentFile`) that the agent waits for. An agent whose row has that
 * token's id is the member's own. The file also records whether the entrance was opened, so one that an operator closes stays closed.
 */
import { randomUUID } from "node:crypto";
import { isIPv6 } from "node:net";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import { tokens } from "@aether/core/internal/cluster/agent-token/state";
import { RevokeAgent, ShutDownAgent } from "@aether/core/internal/cluster/agent/commands";
import { revokedAfterReplacement } from "@aether/core/internal/cluster/cloud-instance/state";
import { agents, agentLifecycle } from "@aether/core/internal/cluster/agent/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { CloseEntrance, OpenEntrance } from "@aether/core/internal/delivery/ingress/commands";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import { addressText, parseAddress } from "@aether/core/internal/kernel/address";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { volumesOn } from "@aether/core/internal/cluster/member/removal-risks";
import { joinedMembers, members } from "@aether/core/internal/cluster/member/state";
import { makeToken } from "../../agent/link/keys.ts";
import { addressTowards } from "../../agent/workloads/resources/addresses.ts";
import {
  isLoopback,
  isOwnAddress,
  readMemberAgentFile,
  writeMemberAgentFile,
  type MemberAgentFile,
} from "../configuration/member-agent-file.ts";
import type { Gateway } from "../gateway/gateway.ts";
import type { Log } from "../../base/process/log.ts";
import { sharedTimer } from "../../host/shared-timer.ts";

export interface MemberAgentOptions {
  readonly configuration: Pick<NodeFile, "cluster" | "node" | "listen" | "advertise">;
  /** The member's state folder. */
  readonly folder: string;
  readonly world: () => World;
  /** Cluster time. */
  readonly now: () => number;
  readonly ca: () => string;
  readonly dialAt: (address: string) => string;
  readonly gateway: Pick<Gateway, "settle" | "barrier">;
  readonly log: Log;
}

export type MemberAgentStep = "invite" | "revoke-earlier" | "forget-token" | "shut-down" | "open" | "close";

const pollMs = 500;
const settleMs = 10_000;
const againMs = 5_000;

/** The next step, or null when the node is as the cluster's configuration says, or has to wait. */
export function memberAgentStep(world: World, node: string, file: MemberAgentFile | null, now: number): MemberAgentStep | null {
  const cluster = theCluster(world)?.row;
  const member = world.get(members, node)?.row;
  const agent = world.get(agents, node)?.row;
  if (cluster === undefined || isBelowFloor(cluster.featureLevel)) return null;
  if (member === undefined || member.left || member.duty === "joining" || member.duty === "shutting-down") return null;
  const wanted = memberRolesIn(cluster.configuration);
  // The agent that this member invited has joined.
  if (file !== null && agent?.token === file.tokenId && !agent.left) {
    if (file.token !== null) return "forget-token";
    if (agent.duty === "shutting-down") return null;
    if (file.entrance !== wanted.entrances && !agent.revoked) return wanted.entrances ? "open" : "close";
    // A revoked agent stays so: that was an operator's decision.
    if (wanted.agents) return null;
    // The command refuses that setting while a member has a volume. One that got there since, or by another way in, keeps its agent.
    return volumesOn(world, node).length > 0 ? null : "shut-down";
  }
  if (!wanted.agents) return null;
  // A bootstrap restores its backup before the cluster is ready. The agent then begins in the restored generation, with the restored routes.
  if (cluster.state !== "ready") return null;
  // The agent of the machine that this one replaces still holds the name. It is revoked only once it is lost.
  if (agent !== undefined && agentLifecycle(agent) === "active") return agent.contact === "lost" ? "revoke-earlier" : null;
  const isInvited = file?.token != null && (world.get(tokens, file.tokenId)?.row.expires ?? 0) > now;
  return isInvited ? null : "invite";
}

/** Polls for a step and takes it, until the returned function is called. */
export function startMemberAgent(o: MemberAgentOptions): () => void {
  const { name } = o.configuration.node;
  let file: MemberAgentFile | null | undefined;
  let isStopped = false;
  const poll = async (): Promise<void> => {
    file ??= await readMemberAgentFile(o.folder);
    const known = file;
    const next = () => memberAgentStep(o.world(), name, known, o.now());
    // Decide again after a read barrier: a member that is catching up would take its own agent for a stranger.
    if (next() === null || typeof (await o.gateway.barrier(settleMs)) !== "number") return;
    const step = next();
    if (step === null) return;
    const changed = await takeStep(step, o, file);
    if (changed !== null) await writeMemberAgentFile(o.folder, changed);
    file = changed ?? file;
    o.log.info("member-agent", { step });
  };
  const pollAndWait = async (): Promise<void> => {
    const failed = await poll().catch((error: Error) => error);
    if (isStopped) return;
    if (failed !== undefined) o.log.warn("member-agent", { message: failed.message });
    cancel = sharedTimer.onBeat(failed === undefined ? pollMs : againMs, () => void pollAndWait());
  };
  let cancel = sharedTimer.onBeat(pollMs, () => void pollAndWait());
  return () => {
    isStopped = true;
    cancel();
  };
}

/** Carries out the step. Resolves with the file's new content, or null if that stays the same. */
async function takeStep(
  step: MemberAgentStep,
  o: MemberAgentOptions,
  file: MemberAgentFile | null,
): Promise<MemberAgentFile | null> {
  const { cluster, node, listen, advertise } = o.configuration;
  const { name } = node;
  const hasEntrance = o.world().get(entrances, name)?.row.closing === false;
  switch (step) {
    case "invite": {
      const { text: token, hash } = makeToken(cluster.id, o.ca());
      // The agent of a replaced machine keeps its pool and labels.
      const earlier = o.world().get(agents, name)?.row;
      const profile = earlier?.left === false ? earlier.profile : {};
      await submit(o, CreateAgentToken.of(tokenIdOf(hash), { hash, name, ...profile }));
      return { name, ...(await addressesFor(o)), tokenId: tokenIdOf(hash), token, entrance: false };
    }
    case "forget-token":
      return file && { ...file, token: null };
    case "revoke-earlier":
      await submit(o, RevokeAgent.of(name, { reason: revokedAfterReplacement }));
      return null;
    case "shut-down":
      // No drain: the duty of a member's agent follows the member's, which would undo it.
      await submit(o, ShutDownAgent.of(name, { force: true, reason: "its member is to have no agent" }));
      return null;
    case "open": {
      const address = listen.host === "::" && !isIPv6(parseAddress(advertise)?.host ?? "") ? "0.0.0.0" : listen.host;
      const settings = { address, httpPort: 80, httpsPort: 443, proxy: "auto" } as const;
      if (!hasEntrance) await submit(o, OpenEntrance.of(name, { settings }));
      return file && { ...file, entrance: true };
    }
    case "close":
      if (hasEntrance) await submit(o, CloseEntrance.of(name, {}));
      return file && { ...file, entrance: false };
  }
}

async function submit({ gateway, configuration: { node } }: MemberAgentOptions, command: Command): Promise<void> {
  const request = { client: `member:${node.name}`, id: `agent-${randomUUID()}` };
  const answer = await gateway.settle({ command, actor: { name: node.name, role: "member" }, request }, settleMs);
  if (!answer.ok) throw new Error(answer.rejection.message);
}

/**
 * The agent dials its own member, which no firewall is in front of. It does so at the advertised address wherever the machine has that:
 * only a node whose agent joined from the machine's address is fenced through the provider.
 */
async function addressesFor(o: MemberAgentOptions): Promise<Pick<MemberAgentFile, "addresses" | "host">> {
  const { advertise, listen } = o.configuration;
  const host = parseAddress(advertise)?.host ?? "";
  if (isOwnAddress(host)) return { host, addresses: [agentAddressOf(advertise)] };
  const peers = joinedMembers(o.world()).map(({ address }) => o.dialAt(address));
  const own = await Promise.all(peers.map((peer) => addressTowards([peer]).catch(() => null)));
  return {
    host: own.find((address) => address !== null && !isLoopback(address)) ?? null,
    addresses: [agentAddressOf(addressText({ host: "127.0.0.1", port: listen.port }))],
  };
}
