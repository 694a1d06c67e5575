/** `aetherd --join FILE`: a machine that is to become a node. Waits for its provisioner once; from then on it is the node's daemon. */
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readIfThere } from "@aether/system/internal/durable-file";
import { exitCodes, type ExitCode } from "../../base/process/exit-codes.ts";
import { standardLog } from "../../base/process/log.ts";
import { parseJoinFile } from "./join-file.ts";
import { fileNames } from "./join-bundle.ts";
import { awaitProvisioner, type WaitEnded } from "./listener.ts";

/** A join token that nobody has used by then is not waited on any more: a reboot starts another wait. */
const waitMs = 3_600_000;

/** The configuration to run with, or why not and with which code the process ends. */
export type JoinOutcome = { readonly configuration: string } | { readonly code: ExitCode; readonly errors: readonly string[] };

/**
 * Resolves with the path of the node's configuration as soon as there is one. The node's files lie in STATE_DIRECTORY (set by systemd) or beside
 * the join file; it waits on AETHER_BIND or on all addresses.
 */
export async function awaitJoin(path: string, env: NodeJS.ProcessEnv): Promise<JoinOutcome> {
  const folder = env["STATE_DIRECTORY"] ?? dirname(path);
  const configuration = join(folder, fileNames.configuration);
  if ((await readIfThere(configuration)) !== null) return { configuration };
  const text = await readFile(path, "utf8").catch((error: Error) => error);
  if (text instanceof Error) return refuse(`the join file ${path} cannot be read: ${text.message}`);
  const parsed = parseJoinFile(text);
  if ("errors" in parsed) return { code: exitCodes.usage, errors: parsed.errors.map((error) => `${path}: ${error}`) };
  const host = env["AETHER_BIND"] ?? "0.0.0.0";
  const log = standardLog({ node: parsed.ok.node });
  const how = await untilSignal((signal) => awaitProvisioner({ joinFile: parsed.ok, folder, host, log, waitMs, signal }));
  if (how === "joined") return { configuration };
  if (how === "stopped") return { code: exitCodes.done, errors: [] };
  if (how === "tooLong") {
    return { code: exitCodes.notEnrolled, errors: [`nobody came for this machine within ${waitMs / 60_000} minutes`] };
  }
  return { code: exitCodes.inUse, errors: [`cannot wait on ${host}:${parsed.ok.port}: ${how.message}`] };
}

/** SIGTERM and SIGINT end the wait; the daemon that follows obeys them in its own way. */
async function untilSignal(wait: (signal: AbortSignal) => Promise<WaitEnded>): Promise<WaitEnded | Error> {
  const asked = new AbortController();
  const obey = (): void => asked.abort();
  process.on("SIGTERM", obey).on("SIGINT", obey);
  try {
    return await wait(asked.signal).catch((error: Error) => error);
  } finally {
    process.off("SIGTERM", obey).off("SIGINT", obey);
  }
}

const refuse = (error: string): JoinOutcome => ({ code: exitCodes.usage, errors: [error] });
