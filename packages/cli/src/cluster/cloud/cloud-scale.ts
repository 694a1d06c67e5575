/** Scaling in a cloud: the leader makes and removes the machines; this follows what the log says of them. */
import { clientOf, type Api, type CloudInstanceAnswer } from "../../base/context/api.ts";
import { followNode } from "../../base/members/row.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { AgentWork } from "../provision/agents.ts";
import type { MemberProvisioner } from "../provision/machines.ts";
import { awaitMemberAgents, awaitOnDuty, type Scaling } from "../provision/scaling.ts";
import { machineText } from "./cloud-instances-text.ts";
import { refreshJournal } from "./refresh.ts";

export const prepareMembers = async (s: Scaling): Promise<MemberProvisioner> => ({
  add: ({ name }) => awaitAdded(s, name),
  remove: (name) => awaitRemoved(s, name),
  finish: async (added) => {
    if (s.journal !== null) s.journal = await refreshJournal(s, s.journal);
    await awaitMemberAgents(s, added);
  },
});

/** Resolves when the node is on duty. A refusal that no further try will resolve ends the wait with the vendor's own words. */
export const awaitAdded = (w: AgentWork, name: string): Promise<void> =>
  awaitOnDuty(w, name, async () => {
    const machine = await machineOfNode(w.connection.api, name);
    if (machine?.held === true && machine.fault !== null) throw vendorFailure(name, machine.fault);
    return `${name}: ${machineText(machine)}`;
  });

/** Resolves when the vendor has no machine of the node any more, as far as the leader saw. */
async function awaitRemoved({ connection: { api }, withinMs, inform }: Scaling, name: string): Promise<void> {
  await followNode({ api, name, what: `the machine of ${name} is gone`, withinMs, inform }, async () => {
    const machine = await machineOfNode(api, name);
    return machine === null || machine.state === "gone" ? { ready: null } : { waiting: `${name}: ${machineText(machine)}` };
  });
}

export async function machineOfNode(api: Api, name: string): Promise<CloudInstanceAnswer | null> {
  const { instances } = await clientOf(api).instances.list();
  return instances.find(({ node }) => node === name) ?? null;
}

export function vendorFailure(
  name: string,
  { tag, code, requestId, message }: NonNullable<CloudInstanceAnswer["fault"]>,
): Failure {
  const facts = [tag, code === "" ? "" : `code ${code}`, requestId === "" ? "" : `request ${requestId}`];
  const words = `the vendor makes no machine for ${name}: ${message} (${facts.filter((one) => one !== "").join(", ")})`;
  return new Failure(exit.failed, words, `put that right, then: aether node retry ${name}; aether cloud check FILE tells more`);
}
