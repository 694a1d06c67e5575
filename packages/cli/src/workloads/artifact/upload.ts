import { shortDigest, tagNamePattern, tagText, tagWord } from "@aether/core/internal/workloads/artifact/names";
import { bytesText } from "../../base/nodes/profile.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { uploadFile, withUploadFile } from "./artifacts.ts";

/** `aether artifact upload FILE`. */
export const run: Run = async (call, shell) => {
  const name = readTagFlag(call, "name", tagNamePattern);
  const version = readTagFlag(call, "version", tagWord.pattern);
  const done = await withAgents(call, shell, (connection) =>
    withUploadFile(call.arg("file"), (file) => uploadFile(connection, shell, file, { name, version, temporary: false })),
  );
  for (const { node, why } of done.copies)
    if (why !== undefined) shell.err(`note: ${node} gets its copy later: ${printable(why)}\n`);
  const holders = done.copies.filter(({ state }) => state === "held").map(({ node }) => node);
  printResult(
    call,
    shell,
    done,
    `uploaded ${tagText(done)} (${bytesText(done.bytes)}, ${shortDigest(done.digest)}) to ${holders.join(", ")}`,
  );
  return exit.done;
};

function readTagFlag(call: Invocation, flag: string, pattern: RegExp): string | undefined {
  const word = call.text(flag);
  if (word === undefined || pattern.test(word)) return word;
  throw usage(`--${flag} ${JSON.stringify(word)} is not possible`, `use ${tagWord.expected}`);
}
