/** Asks a node's member and its agent what fills their disks. A full disk may have cost the quorum, so none is needed. */
import * as Schema from "effect/Schema";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { joinedMembers, type JoinedMember } from "@aether/core/internal/cluster/member/state";
import { reject } from "@aether/core/internal/kernel/command";
import { combineDisks } from "@aether/core/internal/monitoring/disk-contents/advice";
import { diskContentsTopic } from "@aether/core/internal/monitoring/disk-contents/protocol";
import { diskContentsRoutes, Measurement } from "@aether/core/internal/monitoring/disk-contents/routes";
import { failedMeasurement, type DiskMeter } from "../../agent/monitoring/disk-contents/disk-meter.ts";
import type { AgentService } from "../../cluster/agent-sessions/service.ts";
import type { PeerHttp } from "../../cluster/member/peer-http.ts";
import type { MemberBase } from "../../cluster/module-contract.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";

interface DiskParts extends Pick<MemberBase, "addressOf" | "store" | "node"> {
  readonly agents: AgentService;
  readonly diskMeter: DiskMeter;
  /** These requests are slow, so they must not take the connections of the members' statuses. */
  readonly diskHttp: PeerHttp;
}

const { routes } = diskContentsRoutes;
const withinMs = 6_000;
const isMeasurement = Schema.is(Measurement);

export const diskContentsHandlers: readonly Handler<DiskParts>[] = [
  handle(routes.ofMember, ({ diskMeter }) => diskMeter.read()),
  handle(routes.ofNode, async (parts, { params: { name } }) => {
    const { world } = parts.store;
    const questions = joinedMembers(world).flatMap((member) => (member.name === name ? [askMember(parts, member)] : []));
    if (world.get(agents, name)?.row.left === false) questions.push(askAgent(parts, name));
    if (questions.length === 0) return reject("not_found", `there is no node ${name} in the cluster`, "aether node list");
    const answers = await Promise.all(questions);
    const measured = answers.flatMap(({ disks }) => disks);
    return {
      isMeasuring: answers.some(({ isMeasuring }) => isMeasuring),
      disks: combineDisks(world, measured),
      faults: answers.flatMap(({ faults }) => faults),
    };
  }),
];

async function askMember(
  { diskHttp, addressOf, node, diskMeter }: DiskParts,
  { name, member, address }: JoinedMember,
): Promise<Measurement> {
  if (name === node) return diskMeter.read();
  const reply = await diskHttp.ask("GET", addressOf(member) ?? address, routes.ofMember.path, withinMs);
  if (reply.ok && isMeasurement(reply.body)) return reply.body;
  return failedMeasurement("its member does not answer");
}

async function askAgent(parts: DiskParts, name: string): Promise<Measurement> {
  const row = parts.store.world.get(agents, name)?.row;
  if (row?.observeOnly === true) return failedMeasurement(`its agent only observes; see: aether node top ${name}`);
  const [reply] = await parts.agents.ask({ names: [name], topic: diskContentsTopic, withinMs });
  return isMeasurement(reply?.body) ? reply.body : failedMeasurement("its agent does not answer");
}
