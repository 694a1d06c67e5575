/** What the trial kills, and which losses a kill explains. */
import { setTimeout as sleep } from "node:timers/promises";
import { healthPath } from "@aether/node/internal/agent/delivery/ingress/own-paths";
import { get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { isAlive, sendSignal, signalGroup } from "@aether/node/internal/agent/workloads/runtime/processes";
import type { MemberAnswer } from "../../../base/context/api.ts";
import type { Exchange } from "./load.ts";
import type { Entrance, Site } from "./site.ts";

/** An instance's time ends when it is known to be dead, a proxy's when the next one answers. */
export type Kill = { readonly from: number; readonly until: number } & (
  | { readonly instance: string; readonly isOnly?: true }
  | { readonly entrance: string }
);

/** A proxy may write to an idle connection before it has seen that the instance closed it. */
const noticeMs = 100;

export function explains(kill: Kill, { kind, entrance, instance, began, ended }: Exchange): boolean {
  if (ended < kill.from || began > kill.until + noticeMs) return false;
  if ("entrance" in kill) return entrance === kill.entrance;
  // A GET without an answer is sent again. At an only instance it may use up its retries on that one's idle connections.
  return instance === undefined ? kind !== "GET" || kill.isOnly === true : instance === kill.instance;
}

export async function killInstance(site: Site, instance: string): Promise<Kill> {
  const target = site.processOf(instance);
  const from = Date.now();
  if (target === null || !isAlive(target)) throw new Error(`${instance} does not run`);
  sendSignal(target.pid, "SIGKILL");
  while (isAlive(target) && Date.now() < from + 10_000) await sleep(5);
  return { instance, from, until: Date.now() };
}

/** The times at which a side's only instance has ended by itself, until `isOver`. */
export async function deathsOf(site: Site, instance: string, isOver: () => boolean): Promise<readonly Kill[]> {
  const deaths: Kill[] = [];
  for (; !isOver(); await sleep(250)) {
    const target = site.processOf(instance);
    let aliveAt = 0;
    for (; isAlive(target) && !isOver(); await sleep(20)) aliveAt = Date.now();
    // A large process closes its connections some time before it is gone.
    if (aliveAt > 0 && !isAlive(target)) deaths.push({ instance, isOnly: true, from: aliveAt - 1_000, until: Date.now() });
  }
  return deaths;
}

export async function killProxy(site: Site, { node, port }: Entrance): Promise<Kill> {
  const guard = site.proxyOf(node);
  const from = Date.now();
  signalGroup(guard, "SIGKILL");
  await site.until(`the proxy of ${node} is back`, () =>
    site.proxyOf(node)?.pid === guard?.pid ? undefined : get({ port, path: healthPath }).catch(() => undefined),
  );
  return { entrance: node, from, until: Date.now() };
}

/** Its agent lives on. It explains no loss. */
export async function killLeader(site: Site): Promise<string> {
  const leaderOtherThan = (dead = ""): Promise<string> =>
    site.until("there is a leader", async () => {
      const node = (await site.call<MemberAnswer>("GET", "/v1/member")).leader?.node;
      return node === dead ? undefined : node;
    });
  const leader = await leaderOtherThan();
  await site.operator.killMember(leader);
  await leaderOtherThan(leader);
  return leader;
}
