/** Gives the node's databases their orders, and adds them to the agent's report. `NodeWork` holds them, because its jobs need them too. */
import type { AgentModule } from "../../module-contract.ts";
import { everyMs } from "../../node-work-times.ts";
import { repeat } from "../../repeat.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";

export const databaseModule: AgentModule = ({ options, work: { databases }, signal }, inner) => {
  const check = () => databases.check().catch((error: unknown) => options.log.warn("not-measured", { why: reasonOf(error) }));
  void repeat(everyMs.use, 1, check, () => signal.aborted);
  return {
    work: {
      obey(orders) {
        databases.obey(orders);
        inner.obey(orders);
      },
      observe() {
        const seen = inner.observe();
        return { ...seen, ...databases.report, states: { ...seen.states, ...databases.states } };
      },
    },
    close: () => databases.close(),
  };
};
