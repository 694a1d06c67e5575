/**
 * Records this member's address in the log when its row has another one. An address may change while a member is down, and clients and new
 * members find it by its row.
 */
import { randomUUID } from "node:crypto";
import { MoveNode } from "@aether/core/internal/cluster/member/commands";
import type { Log } from "../../base/process/log.ts";
import type { PeerStatus } from "../member/peer-status.ts";
import type { Gateway } from "../gateway/gateway.ts";
import { sharedTimer } from "../../host/shared-timer.ts";

export interface OwnAddressOptions {
  readonly node: string;
  readonly member: number;
  /** Where it listens, as others reach it. */
  readonly advertise: string;
  readonly ownRow: () => PeerStatus["nodes"][number] | undefined;
  readonly gateway: Pick<Gateway, "settle">;
  readonly log: Log;
}

const pollMs = 1_000;
const settleMs = 10_000;
/** After a refusal, such as that of a paused cluster. */
const againMs = 10_000;

/** Starts looking; the function returned ends it. */
export function startOwnAddress(o: OwnAddressOptions): () => void {
  let notBefore = 0;
  let busy = false;
  const poll = async (): Promise<void> => {
    const row = o.ownRow();
    if (row === undefined || row.left || row.member !== o.member || row.address === null || row.address === o.advertise) return;
    if (performance.now() < notBefore) return;
    const answer = await o.gateway.settle(
      {
        command: MoveNode.of(o.node, { member: o.member, address: o.advertise }),
        actor: { name: o.node, role: "member" },
        request: { client: `member:${o.node}`, id: `address-${randomUUID()}` },
      },
      settleMs,
    );
    if (answer.ok) return o.log.info("moved", { from: row.address, to: o.advertise, index: answer.index });
    notBefore = performance.now() + againMs;
    o.log.warn("move-refused", { to: o.advertise, reason: answer.rejection.reason, message: answer.rejection.message });
  };
  return sharedTimer.every(pollMs, () => {
    if (busy) return;
    busy = true;
    void poll().finally(() => (busy = false));
  });
}
