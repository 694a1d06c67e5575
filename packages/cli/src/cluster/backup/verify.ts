import { clientOf, type VerifyAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { commitName, shortCommit } from "../../base/repository/commit-text.ts";

const waitMs = 600_000;
const repairHint =
  "hint: each member has its own copy, and --endpoint chooses the one to check\n" +
  "      move each damaged backup.git away, then: aether backup create\n";

/** `aether backup verify [COMMIT]`. Exit code 1 when it is not intact. */
export const run: Run = async (call, shell) => {
  const commit = commitName(call.args["commit"]);
  const connection = await connect(call, shell);
  try {
    const timeoutMs = call.duration("timeout") ?? waitMs;
    const answer = await clientOf(connection.api).backups.verify({ body: { commit }, timeoutMs });
    shell.out(call.output === "json" ? `${JSON.stringify(answer)}\n` : renderVerdict(answer));
    if (!answer.sound && call.output !== "json") shell.err(repairHint);
    return answer.sound ? exit.done : exit.failed;
  } finally {
    connection.close();
  }
};

/** The verdict for people: one line, or one for each damaged file. */
export function renderVerdict({ sound, commit, objects, files, faults, audit }: VerifyAnswer): string {
  const of = `commit ${shortCommit(commit)}`;
  const log = printable(audit.why);
  if (sound) return `${of} is intact: ${counted(objects, "object")}, ${counted(files, "file")}; ${log}\n`;
  const lines = faults.map(({ path, what }) => `  ${printable(path)}: ${printable(what)}\n`);
  return `${of} is DAMAGED: ${counted(faults.length, "fault")}\n${lines.join("")}`;
}
