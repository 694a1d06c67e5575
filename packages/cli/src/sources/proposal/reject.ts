/** `aether proposal reject`. */
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

export const run: Run = async (call, shell) => {
  const id = call.arg("id");
  const body = { reason: call.text("reason") ?? "" };
  const { index } = await withConnection(call, shell, ({ api }) => clientOf(api).proposals.reject(id, once({ body })));
  printResult(call, shell, { id, index }, `proposal ${id} is rejected, and nothing was applied`);
  return exit.done;
};
