/** `aether dashboard session revoke`. */
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readSessions } from "./sessions.ts";

export const run: Run = async (call, shell) => {
  const given = call.args["session"]?.trim().toLowerCase();
  const all = call.switched("all");
  // A whole link may be pasted. Only the id is taken from it, so that its secret part is neither sent nor printed.
  const id = /(?:^|#code=)([0-9a-f]{12})(?:\.|$)/.exec(given ?? "")?.[1];
  if (all ? given !== undefined : id === undefined)
    throw usage("give the id of one session, or --all", "aether dashboard session list shows the ids");
  const revoke = async ({ api }: Connection): Promise<readonly string[]> => {
    const ids = id === undefined ? (await readSessions(api)).sessions.map((session) => session.id) : [id];
    for (const one of ids) {
      await clientOf(api)
        .dashboard.revoke(one, once())
        .catch((error: unknown) => {
          if (!(all && error instanceof Failure && error.reason === "not_found")) throw error;
        });
    }
    return ids;
  };
  const revoked = await withConnection(call, shell, revoke);
  printResult(call, shell, { revoked }, `revoked ${id === undefined ? counted(revoked.length, "session") : `session ${id}`}`);
  return exit.done;
};
