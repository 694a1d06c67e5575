/** An ordinary agent reports the same facts as one that only observes. */
import type { AgentModule } from "../../module-contract.ts";
import { WithFacts } from "./with-facts.ts";
import { ownHost } from "../../workloads/runtime/trials/causes.ts";

export const factsModule: AgentModule = ({ host, options }, inner) => {
  const work = new WithFacts(inner, { ...options, hasProgram: ownHost.has, root: host.root ?? "/", folder: options.folder.path });
  return { work, topics: work.topics, close: () => Promise.resolve(work.close()) };
};
