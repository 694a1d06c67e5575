import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { commitName } from "../../base/repository/commit-text.ts";
import { renderPlan } from "./plan-text.ts";
import { thingsMax, thingsShown } from "./source.ts";

/** The member reads every file that differs before it answers. */
const waitMs = 600_000;

/** `aether backup diff COMMIT [COMMIT|now]`. */
export const run: Run = async (call, shell) => {
  const from = commitName(call.arg("commit"));
  const given = call.args["to"] ?? "now";
  const query = {
    to: given === "now" ? given : commitName(given),
    only: call.texts("only").length > 0 ? call.texts("only").join(",") : undefined,
    limit: call.output === "json" ? thingsMax : thingsShown,
  };
  const connection = await connect(call, shell);
  try {
    const answer = await clientOf(connection.api).backups.diff(from, { query, timeoutMs: waitMs });
    shell.out(call.output === "json" ? `${JSON.stringify(answer)}\n` : renderPlan(answer, shell.paint));
    return exit.done;
  } finally {
    connection.close();
  }
};
