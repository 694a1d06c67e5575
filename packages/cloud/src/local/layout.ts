/** Where a local cluster keeps its instances, below its own folder. The command and the members both switch them. */
import { join } from "node:path";

export const memberRegistryOf = (root: string): string => join(root, "instances");

/** Apart from the members', because a member's agent has the member's name. */
export const agentFoldersOf = (root: string) => ({
  registryDir: join(root, "agent-instances"),
  nodesDir: join(root, "agents"),
  memberRegistryDir: memberRegistryOf(root),
});
