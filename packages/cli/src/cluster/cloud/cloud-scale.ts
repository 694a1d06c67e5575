/** Scaling in a cloud: the leader makes and removes the machines; this follows what the log says of them. */
import type { Scaling } from "../provision/scaling.ts";
import { clientOf, type Api, type CloudInstanceAnswer } from "../../base/context/api.ts";
import { findNode } from "../../base/members/row.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const everyMs = 200;
const hint = "it goes on without you: aether cluster status";

/** Resolves when the node is on duty. A refusal that no further try will resolve ends the wait with the vendor's own words. */
export async function awaitAdded(s: Pick<Scaling, "connection" | "withinMs" | "inform">, name: string): Promise<void> {
  const { api } = s.connection;
  await waitFor({ what: `${name} is on duty`, withinMs: s.withinMs, everyMs, inform: s.inform, hint }, () =>
    whileReachable(async () => {
      const node = await findNode(api, name);
      const machine = await machineOfNode(api, name);
      if (node?.duty === "on-duty") return { ready: null };
      if (machine?.held === true && machine.fault !== null) throw vendorFailure(name, machine.fault);
      return { waiting: `${name}: ${machineText(machine)}` };
    }),
  );
}

/** Resolves when the vendor has no machine of the node any more, as far as the leader saw. */
export async function awaitRemoved(s: Pick<Scaling, "connection" | "withinMs" | "inform">, name: string): Promise<void> {
  const { api } = s.connection;
  await waitFor({ what: `the machine of ${name} is gone`, withinMs: s.withinMs, everyMs, inform: s.inform, hint }, () =>
    whileReachable(async () => {
      const machine = await machineOfNode(api, name);
      return machine === null || machine.state === "gone" ? { ready: null } : { waiting: `${name}: ${machineText(machine)}` };
    }),
  );
}

type Seen = { readonly ready: null } | { readonly waiting: string };

/** An election on the way is waited out. */
async function whileReachable(poll: () => Promise<Seen>): Promise<Seen> {
  try {
    return await poll();
  } catch (error) {
    if (error instanceof Failure && error.code === exit.notReady) return { waiting: error.message };
    throw error;
  }
}

export async function machineOfNode(api: Api, name: string): Promise<CloudInstanceAnswer | null> {
  const { instances } = await clientOf(api).instances.list();
  return instances.find(({ node }) => node === name) ?? null;
}

export function machineText(machine: CloudInstanceAnswer | null): string {
  if (machine === null) return "the leader has not asked for a machine yet";
  const { state, size, zone, attempt, fault } = machine;
  return `${state}, ${size} in ${zone}, attempt ${attempt}${fault === null ? "" : `; ${fault.code || fault.tag}`}`;
}

export function vendorFailure(
  name: string,
  { tag, code, requestId, message }: NonNullable<CloudInstanceAnswer["fault"]>,
): Failure {
  const facts = [tag, code === "" ? "" : `code ${code}`, requestId === "" ? "" : `request ${requestId}`];
  const words = `the vendor makes no machine for ${name}: ${message} (${facts.filter((one) => one !== "").join(", ")})`;
  return new Failure(exit.failed, words, `put that right, then: aether node retry ${name}; aether cloud check FILE tells more`);
}
