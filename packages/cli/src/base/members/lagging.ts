import type { Connection } from "../context/connection.ts";
import { viewCluster } from "./members.ts";
import { waitFor } from "../terminal/wait.ts";

const confirmMs = 3_000;

/** The members that are not seen to apply this index within a few seconds. */
export function membersBehind(connection: Connection, home: string, index: number): Promise<readonly string[]> {
  return waitFor<readonly string[]>({ what: "every member has the change", withinMs: confirmMs, everyMs: 200 }, async () => {
    const { members } = await viewCluster(connection, home);
    const behind = members.filter(({ applied }) => (applied ?? 0) < index).map(({ name }) => name);
    return behind.length === 0 ? { ready: [] } : { waiting: `not ${behind.join(", ")}`, orElse: behind };
  });
}
