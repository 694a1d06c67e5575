/** Reads the output of an instance (docs/internals/cluster.md). */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { LogsRequest } from "@aether/core/internal/workloads/exec/routes";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { openSocket } from "./api.ts";
import { state, type Problem } from "./state.ts";

export type Position = NonNullable<LogsRequest["from"]>;

interface LogReading extends Pick<LogsRequest, "lines" | "follow" | "from"> {
  /** All before it has come. As `from` it resumes the reading. */
  readonly onPosition?: (position: Position) => void;
  readonly onBytes: (bytes: Uint8Array<ArrayBuffer>) => void;
  /** Null: all of it has come. It is not called once the reading was ended. */
  readonly onEnd: (problem: Problem | null) => void;
}

/** Credit is given at this pace, so that a program that floods its log cannot freeze the page. */
const creditMs = 100;

/** Returns what ends it. */
export function readLog(
  { workload, placement }: InstanceShown,
  { onBytes, onPosition, onEnd, ...asked }: LogReading,
): () => void {
  const socket = openSocket(apiPaths.access.logs(workload));
  const credits = new Map<number, number>();
  const send = (frame: object): void => (socket.readyState === socket.OPEN ? socket.send(JSON.stringify(frame)) : undefined);
  let isOver = false;
  let timer = 0;
  const giveCredit = (): void => {
    for (const [channel, bytes] of credits) send({ t: "credit", channel, bytes });
    credits.clear();
    timer = 0;
  };
  const stop = (): void => {
    isOver = true;
    clearTimeout(timer);
    socket.close();
  };
  const end = (problem: Problem | null): void => {
    if (isOver) return;
    stop();
    onEnd(problem);
  };
  socket.binaryType = "arraybuffer";
  socket.addEventListener("open", () =>
    send({ t: "logs", placement, ...asked, stale: state.live?.status.stale } satisfies LogsRequest),
  );
  socket.addEventListener("close", () =>
    end({ reason: "unreachable", message: "the connection to this output has ended", hint: "" }),
  );
  socket.addEventListener("message", ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (typeof data === "string") {
      const frame = JSON.parse(data) as Problem & Position & { readonly t: string };
      if (frame.t === "position" && !isOver) onPosition?.({ file: frame.file, offset: frame.offset });
      if (frame.t === "fault" || frame.t === "exit") end(frame.t === "fault" ? frame : null);
      return;
    }
    const bytes = new Uint8Array(data);
    if (isOver || bytes.length <= 1) return;
    credits.set(bytes[0]!, (credits.get(bytes[0]!) ?? 0) + bytes.length - 1);
    timer ||= window.setTimeout(giveCredit, creditMs);
    onBytes(bytes.subarray(1));
  });
  return stop;
}
