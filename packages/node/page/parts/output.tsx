/** The output of an instance, live (docs/internals/cluster/streams.md). */
import type { LogsRequest } from "@aether/core/internal/workloads/exec/routes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { InstanceShown } from "@aether/core/internal/workloads/scheduler/shapes";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { openSocket } from "../data/api.ts";
import { state, type Problem } from "../data/state.ts";
import { Failure } from "./basics.tsx";

const keptChars = 100_000;
/** Credit is given at this pace, so that a program that floods its log cannot freeze the page. */
const drawMs = 100;
// oxlint-disable-next-line no-control-regex -- colours and cursor movements of terminals
const escapes = /\u001B\[[0-?]*[ -/]*[@-~]/g;

export function Output({ instance: { workload, placement, name, run } }: { readonly instance: InstanceShown }) {
  const [text, setText] = useState("");
  const [problem, setProblem] = useState<Problem | null>(null);
  const [attempt, setAttempt] = useState(0);
  const [box, isAtEnd] = [useRef<HTMLPreElement>(null), useRef(true)];
  useEffect(() => {
    setText("");
    setProblem(null);
    return follow(workload, placement, (more) => setText((old) => (old + more).slice(-keptChars)), setProblem);
  }, [placement, run, attempt, state.live?.status.member]);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current!.scrollTop = box.current!.scrollHeight;
  }, [text]);
  return (
    <>
      {problem !== null && (
        <Failure problem={problem}>
          <button onClick={() => setAttempt(attempt + 1)}>Try again</button>
        </Failure>
      )}
      <pre
        ref={box}
        class="output"
        role="log"
        aria-live="off"
        aria-label={`Output of ${name}`}
        tabIndex={0}
        onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) =>
          (isAtEnd.current = scrollHeight - scrollTop - clientHeight < 20)
        }
      >
        {text === "" ? problem === null && <span class="quiet">No output yet.</span> : text.replaceAll(escapes, "")}
      </pre>
    </>
  );
}

/** Returns what ends it. */
function follow(
  workload: string,
  placement: string,
  onText: (text: string) => void,
  onEnd: (problem: Problem) => void,
): () => void {
  const socket = openSocket(apiPaths.access.logs(workload));
  const [decoder, credits] = [new TextDecoder(), new Map<number, number>()];
  const send = (frame: object): void => (socket.readyState === socket.OPEN ? socket.send(JSON.stringify(frame)) : undefined);
  let [text, isOver, timer] = ["", false, 0];
  const draw = (): void => {
    onText(text);
    for (const [channel, bytes] of credits) send({ t: "credit", channel, bytes });
    credits.clear();
    [text, timer] = ["", 0];
  };
  const end = (problem: Problem | null): void => {
    if (!isOver && problem !== null) onEnd(problem);
    isOver = true;
  };
  socket.binaryType = "arraybuffer";
  socket.addEventListener("open", () => send({ t: "logs", placement, lines: 200, follow: true } satisfies LogsRequest));
  socket.addEventListener("close", () =>
    end({ reason: "unreachable", message: "the connection to this output has ended", hint: "" }),
  );
  socket.addEventListener("message", ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (typeof data === "string") {
      const frame = JSON.parse(data) as Problem & { readonly t: string };
      if (frame.t === "fault" || frame.t === "exit") end(frame.t === "fault" ? frame : null);
      return;
    }
    const bytes = new Uint8Array(data);
    text += decoder.decode(bytes.subarray(1), { stream: true });
    if (bytes.length > 1) credits.set(bytes[0]!, (credits.get(bytes[0]!) ?? 0) + bytes.length - 1);
    timer ||= window.setTimeout(draw, drawMs);
  });
  return () => {
    end(null);
    clearTimeout(timer);
    socket.close();
  };
}
