/** The socket in the data folder by which `aether agent` talks to the running agent: one JSON request and one status for each connection. */
import { once } from "node:events";
import { chmod, open, rm } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import type { AgentWarning } from "@aether/core/internal/cluster/agent/events";
import type { Duty } from "@aether/core/internal/cluster/member/transitions";
import type { Epoch } from "@aether/core/internal/kernel/view";
import type { HostReport } from "@aether/core/internal/maintenance/host-check/protocol";
import type { Contact } from "./ports.ts";

export type ControlRequest =
  | { readonly t: "status" | "leave" | "stop" }
  | { readonly t: "check"; readonly again: boolean }
  | { readonly t: "addresses"; readonly addresses: readonly string[] };

export interface AgentStatus {
  readonly pid: number;
  readonly version: string;
  /** The id of its release; and, once it has joined, its contact. */
  readonly release?: string;
  readonly contact?: Contact;
  /** The address of its session, or null; and why the last session or attempt to join failed. */
  readonly member: string | null;
  readonly fault: string;
  /** Of the view that it acts on; null without one. */
  readonly duty: Duty | null;
  readonly epoch: Epoch | null;
  readonly lease: boolean;
  /** Instances that run or are being started. */
  readonly workloads: number;
  /** The warnings that apply now, if any. */
  readonly warnings?: readonly AgentWarning[];
  /** For the request "check". An agent that only observes has none. */
  readonly check?: HostReport;
}

const socketName = "agent.sock";
const answerMs = 5_000;
const messageCharsMax = 64 * 1024;
/** The shortest `sun_path` of the systems that node runs on. */
const socketPathBytesMax = 103;

/** The caller must hold the folder's lock. Returns a function that closes the socket. */
export async function serveControl(
  folder: string,
  answer: (request: ControlRequest) => AgentStatus | Promise<AgentStatus>,
): Promise<() => Promise<void>> {
  const place = await socketIn(folder);
  await rm(place.path, { force: true });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    receive(socket)
      .then(async (request) => socket.end(JSON.stringify(await answer(request as ControlRequest))))
      .catch(() => socket.destroy());
  });
  await once(server.listen(place.path), "listening");
  await chmod(place.path, 0o600);
  return () => {
    server.close();
    return place.close();
  };
}

/** Null when no agent answers. */
export async function askAgent(folder: string, request: ControlRequest): Promise<AgentStatus | null> {
  try {
    const place = await socketIn(folder);
    try {
      return (await receive(connect(place.path).end(JSON.stringify(request)))) as AgentStatus;
    } finally {
      await place.close();
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EACCES") throw error;
    return null;
  }
}

async function receive(socket: Socket): Promise<unknown> {
  let text = "";
  socket.on("error", () => undefined);
  socket.setTimeout(answerMs, () => socket.destroy(new Error("no message in time")));
  socket.setEncoding("utf8").on("data", (more: string) => {
    text += more;
    if (text.length > messageCharsMax) socket.destroy(new Error("the message is too long"));
  });
  await once(socket, "end");
  return JSON.parse(text);
}

/** A path that is too long for a socket goes through a descriptor of the folder. */
async function socketIn(folder: string): Promise<{ readonly path: string; readonly close: () => Promise<void> }> {
  const path = join(folder, socketName);
  const handle = Buffer.byteLength(path) > socketPathBytesMax ? await open(folder, "r") : null;
  return { path: handle === null ? path : `/proc/self/fd/${handle.fd}/${socketName}`, close: async () => handle?.close() };
}
