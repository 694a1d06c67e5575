import { randomUUID } from "node:crypto";
import type { Written } from "../../base/context/api.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { artifactPath } from "./artifacts.ts";

/** `aether artifact remove ARTIFACT`. */
export const run: Run = async (call, shell) => {
  const path = artifactPath(call.arg("artifact"));
  const { index, answer } = await withAgents(call, shell, ({ api }) =>
    api.call<Written>("DELETE", path, { idempotencyKey: randomUUID() }),
  );
  const tags = answer as Record<"deleted" | "left", readonly string[]>;
  const rest = tags.left.length === 0 ? "" : `; its content stays as ${tags.left.join(", ")}`;
  printResult(call, shell, { index, ...tags }, `deleted ${tags.deleted.join(", ")}${rest}`);
  return exit.done;
};
