/** The leader's controllers as the one loop that they were up to 0.2.0. */
import * as current from "@aether/node/internal/cluster/controllers/leader-duties";
import { poll, PolledControllers, submitterOf } from "../polling.ts";

export * from "@aether/node/internal/cluster/controllers/leader-duties";
export type LeaderDuties = Pick<PolledControllers, "stopped" | "observeRole" | "look">;

const lookMs = 200;

export const makeLeaderDuties = (o: current.LeaderDutiesOptions): LeaderDuties =>
  new PolledControllers(
    current.leaderControllers(o),
    o.member.store,
    submitterOf(o.member.store, o.node),
    () => o.clock.now(),
    o.log,
  );

export function startLeaderDuties(o: current.LeaderDutiesOptions): () => void {
  const duties = makeLeaderDuties(o);
  const end = poll(
    lookMs,
    () => duties.look(),
    (message) => o.log.error("duty-failed", { message }),
  );
  return () => {
    duties.stopped = true;
    void end();
  };
}
