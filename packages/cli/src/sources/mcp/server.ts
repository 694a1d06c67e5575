/** Serves tools with Effect's MCP server. In the bundle, this file has its own Effect (scripts/build/mcp-effect.ts). */
import type { Readable } from "node:stream";
import * as McpProtocol from "effect/ai/McpProtocol";
import * as McpSchema from "effect/ai/McpSchema";
import * as McpServer from "effect/ai/McpServer";
import * as Cause from "effect/Cause";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Exit from "effect/Exit";
import * as Layer from "effect/Layer";
import * as Logger from "effect/Logger";
import * as Semaphore from "effect/Semaphore";
import * as Sink from "effect/Sink";
import * as Stdio from "effect/Stdio";
import * as Stream from "effect/Stream";
import manifest from "../../../package.json" with { type: "json" };
import { callTool, describeInput } from "./call.ts";
import type { Tool } from "./tools.ts";

const instructions =
  "Aether runs applications on a cluster of machines. These tools read it, and propose changes that a person must approve. " +
  "To repair something: health, why and logs; then show its file, edit the text, plan, and propose. " +
  "Answers may name `aether` commands. Those are for your user, and not for you to run.";

const protocols = [
  McpProtocol.v2026_07_28,
  McpProtocol.v2025_11_25,
  McpProtocol.v2025_06_18,
  McpProtocol.v2025_03_26,
  McpProtocol.v2024_11_05,
] as const;

/** Most calls start a process. */
const callsAtOnce = 4;

/** Resolves when `input` has ended. */
export async function serveTools(tools: readonly Tool[], input: Readable, write: (text: string) => void): Promise<void> {
  const stdio = Stdio.make({
    args: Effect.succeed([]),
    // The server drops all that came in one read with a line that it cannot parse, and answers none of it. So it gets no such line.
    stdin: Stream.fromAsyncIterable<Uint8Array, unknown>(input, (error) => error).pipe(
      Stream.orDie,
      Stream.decodeText,
      Stream.splitLines,
      Stream.filter((line) => line.trim() !== "" && admitLine(line, write)),
      Stream.map((line) => Buffer.from(`${line}\n`)),
    ),
    stdout: () => Sink.forEach((frame: string | Uint8Array) => Effect.sync(() => write(Buffer.from(frame).toString()))),
    stderr: () => Sink.drain,
  });
  const registrations = Layer.effectDiscard(registerTools(tools));
  const server = McpServer.layerStdio({ name: "aether", version: manifest.version, instructions, protocols, registrations });
  const ended = await Layer.launch(server).pipe(
    Effect.provideService(Stdio.Stdio, stdio),
    Effect.provideService(Logger.LogToStderr, true),
    Effect.runPromiseExit,
  );
  // The server ends by interrupting itself.
  if (Exit.isFailure(ended) && !Cause.hasInterruptsOnly(ended.cause)) throw Cause.squash(ended.cause);
}

/** Answers a line that is no message with JSON-RPC's error for it. */
function admitLine(line: string, write: (text: string) => void): boolean {
  const error = findLineError(line);
  if (error !== null) write(`${JSON.stringify({ jsonrpc: "2.0", id: null, error })}\n`);
  return error === null;
}

function findLineError(line: string): { readonly code: number; readonly message: string } | null {
  try {
    return JSON.parse(line) instanceof Object ? null : { code: -32_600, message: "Invalid Request" };
  } catch {
    return { code: -32_700, message: "Parse error" };
  }
}

/** A `Toolkit` would send each answer twice, once quoted as JSON. So the tools are added one by one. */
const registerTools = (tools: readonly Tool[]) =>
  Effect.gen(function* () {
    const server = yield* McpServer.McpServer;
    const turns = yield* Semaphore.make(callsAtOnce);
    for (const tool of tools)
      yield* server.addTool({
        tool: describeTool(tool),
        annotations: Context.empty(),
        handle: (payload: unknown) =>
          Effect.promise((signal) => callTool(tool, payload, signal)).pipe(
            turns.withPermits(1),
            Effect.map(({ text, isError }) => new McpSchema.CallToolResult({ isError, content: [{ type: "text", text }] })),
          ),
      });
  });

const describeTool = ({ name, description, input, writes }: Tool): McpSchema.Tool =>
  new McpSchema.Tool({
    name,
    description,
    inputSchema: { ...describeInput(input), type: "object" },
    annotations: { readOnlyHint: writes !== true, destructiveHint: false, idempotentHint: true, openWorldHint: false },
  });
