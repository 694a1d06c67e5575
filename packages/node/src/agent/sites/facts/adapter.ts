/**
 * Adapters read the state of a tool that is not Aether's (docs/guides/sites/observe.md). Whoever owns the host declares them in files.
 * The cluster can neither add one nor pass anything to it.
 */
import { constants, readFileSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import type { Tool } from "@aether/core/internal/sites/facts/events";
import { factLimits, toolHealths } from "@aether/core/internal/sites/facts/bounds";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";

export interface Adapter {
  readonly source: { readonly file: string; readonly maxAgeMs: number } | { readonly command: readonly string[] };
  /** The keys that lead to the state in JSON. Null: the state is the first line. */
  readonly field: readonly string[] | null;
  /** By the state in lower case. */
  readonly states: ReadonlyMap<string, Tool["health"]>;
  readonly everyMs: number;
}

const keys = ["file", "maxAge", "command", "field", "states", "every"];
const bytesMax = 1024 * 1024;
const commandMs = 10_000;

/** Throws a sentence for people, as do all functions here. */
export function loadAdapter(path: string): Adapter {
  const file = statSync(path);
  const folder = statSync(dirname(path));
  // It can name a program, which runs as the agent's user.
  if (((file.mode | folder.mode) & 0o002) !== 0) throw new Error("everybody may change its adapter or the folder; run chmod o-w");
  if (!file.isFile() || file.size > bytesMax) throw new Error("its adapter is no file, or too large");
  return parseAdapter(decoded(readFileSync(path), "its adapter"));
}

export function parseAdapter(text: string): Adapter {
  const given = parseJson(text);
  if (!isRecord(given)) throw new Error("its adapter is not a JSON object");
  const stray = Object.keys(given).find((key) => !keys.includes(key));
  if (stray !== undefined) throw new Error(`its adapter has the key "${stray.slice(0, 40)}"; the keys are ${keys.join(", ")}`);
  const { field, states, every = "10s" } = given;
  if (field !== undefined && (typeof field !== "string" || field === "")) throw new Error('"field" must be like "status.phase"');
  const everyMs = duration(every);
  if (!(everyMs >= 1_000 && everyMs <= 15_000)) throw new Error('"every" must be from "1s" to "15s"');
  const healths = Object.entries(isRecord(states) ? states : {}).map(
    ([state, health]) => [state.toLowerCase(), toolHealths.find((one) => one === health) ?? "unknown"] as const,
  );
  if (healths.length === 0 || healths.some(([, health]) => health === "unknown"))
    throw new Error(`"states" must give each state one of ${toolHealths.join(", ")}`);
  return { source: parseSource(given), field: field?.split(".") ?? null, states: new Map(healths), everyMs };
}

const duration = (value: unknown): number => (typeof value === "string" ? parseDurationMs(value) : Number.NaN);

function parseSource({ file, maxAge, command }: Readonly<Record<string, unknown>>): Adapter["source"] {
  if ((file === undefined) === (command === undefined)) throw new Error('its adapter needs either "file" or "command"');
  if (command !== undefined) {
    if (maxAge !== undefined) throw new Error('"maxAge" is only for "file"');
    const words: readonly unknown[] = Array.isArray(command) ? command : [];
    if (words.every((word) => typeof word === "string") && words[0]?.startsWith("/") === true) return { command: words };
    throw new Error('"command" must be a list that begins with an absolute path');
  }
  if (typeof file !== "string" || !file.startsWith("/")) throw new Error('"file" must be an absolute path');
  const maxAgeMs = maxAge === undefined ? Infinity : duration(maxAge);
  if (!(maxAgeMs > 0)) throw new Error('"maxAge" must be like "90s"');
  return { file, maxAgeMs };
}

/** `ageMs`: how long ago the tool wrote it, if the adapter limits that. */
export async function readTool(name: string, { source, field, states }: Adapter): Promise<{ tool: Tool; ageMs: number }> {
  const { text, ageMs } = "file" in source ? await readInTurn(source) : { text: await runCommand(source.command), ageMs: 0 };
  const found = field === null ? text.trim().split("\n")[0] : field.reduce(member, parseJson(text));
  if (typeof found !== "string" && typeof found !== "number" && typeof found !== "boolean")
    throw new Error(`its output is no JSON with a value at ${field?.join(".")}`);
  const word = String(found).trim();
  const state = word
    .replaceAll(/\p{Cc}/gu, "?")
    .slice(0, factLimits.nameChars)
    .toWellFormed();
  const health = states.get(word.toLowerCase()) ?? "unknown";
  return {
    tool: { name, state, health, why: health === "unknown" ? `its adapter does not list the state "${state}"` : "" },
    ageMs,
  };
}

const member = (value: unknown, key: string): unknown =>
  typeof value === "object" && value !== null && Object.hasOwn(value, key) ? (value as Record<string, unknown>)[key] : undefined;

function decoded(bytes: Uint8Array, what: string): string {
  const result = decodeText(bytes);
  if ("text" in result) return result.text;
  throw new Error(`${what} cannot be read: ${result.fault.message}`);
}

/** The fault does not repeat what the program printed: viewers read it, and it may hold a secret. */
async function runCommand([program = "", ...words]: readonly string[]): Promise<string> {
  const options = { env: toolEnvironment(), cwd: "/", timeout: commandMs, killSignal: "SIGKILL", maxBuffer: bytesMax } as const;
  const { error, stdout } = await runToEnd(program, words, options, (stdin) => stdin.destroy());
  if (error === null) return stdout;
  throw new Error(`${program} ${error.killed === true ? "took too long" : `failed with ${error.code ?? error.signal}`}`);
}

/** One file at a time: on a file system that hangs, each read keeps one of the threads that the agent needs to store its view. */
let turn: Promise<unknown> = Promise.resolve();

function readInTurn({ file, maxAgeMs }: { readonly file: string; readonly maxAgeMs: number }) {
  const read = turn.then(async () => {
    // Without O_NONBLOCK, opening a named pipe would wait for its writer.
    const handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const found = await handle.stat();
      if (!found.isFile() || found.size > bytesMax) throw new Error(`${file} is no file, or has more than 1 MiB`);
      const ageMs = maxAgeMs === Infinity ? 0 : Math.max(0, Date.now() - found.mtimeMs);
      if (ageMs > maxAgeMs) throw new Error(`${file} is older than ${maxAgeMs / 1_000} s`);
      return { text: decoded(await handle.readFile(), file), ageMs };
    } finally {
      await handle.close();
    }
  });
  turn = read.catch(() => undefined);
  return read;
}
