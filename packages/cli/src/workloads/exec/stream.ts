/** The client's side of a stream to an instance (docs/internals/cluster.md). */
import type { Readable } from "node:stream";
import type { StreamRequest } from "@aether/core/internal/workloads/exec/routes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { reasons, reject } from "@aether/core/internal/kernel/command";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { hopOptions, type LogPosition } from "@aether/node/internal/agent/workloads/streams/hop";
import { channels, StreamEnd } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { openHop } from "@aether/node/internal/cluster/client/open-hop";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { ownerName } from "@aether/core/internal/workloads/names/words";
import type { WebSocket } from "ws";
import type { Context } from "../../base/context/contexts.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { exit, Failure, refused, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export interface Stream {
  readonly end: StreamEnd;
  /** Both also end when the stream breaks. */
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** The exit code. Rejects with a Failure when the stream ended without one. */
  readonly exited: Promise<number>;
}

/** Resolves when the agent has begun. */
export async function openStream(
  context: Context,
  { workload, name, fullName, node }: Pick<InstanceShown, "workload" | "name" | "fullName" | "node">,
  request: StreamRequest,
  onPosition?: (position: LogPosition) => void,
): Promise<Stream> {
  const first = JSON.stringify(request);
  if (Buffer.byteLength(first) > hopOptions.maxPayload)
    throw usage("the command is longer than 256 KiB", "pass the data as its input");
  const ws = await dial(context, apiPaths.access[request.t === "logs" || request.t === "log-search" ? "logs" : "exec"](workload));
  const end = new StreamEnd(ws);
  const stdout = end.receive(channels.stdout);
  const stderr = end.receive(channels.stderr);
  const opened = Promise.withResolvers<void>();
  const hint = `aether workload show ${ownerName(workload, { fullName })}`;
  let outcome: number | Failure = new Failure(exit.notReady, `${name}: the connection to its node ${node} broke`, hint);
  end.onFrame = (frame) => {
    if (frame.t === "opened") opened.resolve();
    else if (frame.t === "position") onPosition?.({ file: frame.file, offset: frame.offset });
    else if (frame.t === "exit") outcome = frame.code;
    else if (frame.t === "fault") {
      const reason = Object.hasOwn(reasons, frame.reason) ? frame.reason : "conflict";
      outcome = refused({ reason, message: printable(`${name}: ${frame.message}`), hint: printable(frame.hint || hint) });
    }
  };
  const exited = end.closed.then(() => {
    for (const output of [stdout, stderr]) output.end();
    if (outcome instanceof Failure) throw outcome;
    return outcome;
  });
  ws.send(first);
  await Promise.race([opened.promise, exited]);
  return { end, stdout, stderr, exited };
}

async function dial(context: Context, path: string): Promise<WebSocket> {
  const credentials = await readCredentials(context);
  const tls = clientTls(credentials, { clusterId: credentials.clusterId });
  let refusal = reject("not_ready", "the context names no endpoint", "give one: --endpoint HOST:PORT");
  for (const endpoint of context.endpoints) {
    const hop = await openHop(endpoint, path, tls);
    if (!("rejected" in hop)) return hop;
    refusal = hop;
    if (reasons[hop.reason].exit !== exit.notReady) break;
  }
  throw refused(refusal);
}
