/** The frame of a terminal or a screen: it loads the library, connects, says how the connection is, and lets the keyboard out again. */
import type { AccessRequest, ConsoleRequest } from "@aether/core/internal/workloads/exec/routes";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { problemOf } from "../../data/api.ts";
import { hintText, sentenceCase } from "../../text/words.ts";
import type { Tone } from "../../text/tones.ts";
import { Status } from "../basics.tsx";
import { InstanceStream, type Consumer } from "./instance-stream.ts";

interface Connection<Controls> {
  readonly stream: InstanceStream;
  readonly controls: Controls;
  readonly focus: () => void;
  readonly dispose: () => void;
}
type Open = (request: AccessRequest | ConsoleRequest, consume: Consumer) => InstanceStream;
/** It is given `open`, so that a library's chunk shares no code with the first screen. */
export type Connect<Controls> = (box: HTMLElement, instance: InstanceShown, open: Open) => Connection<Controls>;

interface LiveProps<Controls> {
  readonly label: string;
  readonly instance: InstanceShown;
  readonly load: () => Promise<{ readonly connect: Connect<Controls> }>;
  readonly exitText: (code: number) => string;
  /** Connects again by itself when the instance has moved or restarted. A shell does not: its last output would be gone. */
  readonly follows?: boolean;
  readonly tools: (controls: Controls) => ComponentChildren;
}

type Phase<Controls> = { readonly tone: Tone; readonly text: string; readonly connection?: Connection<Controls> };

const connecting = { tone: "busy", text: "Connecting…" } as const;

export function Live<Controls>({ label, instance, load, exitText, follows = false, tools }: LiveProps<Controls>) {
  const box = useRef<HTMLDivElement>(null);
  const bar = useRef<HTMLDivElement>(null);
  const [phase, setPhase] = useState<Phase<Controls>>(connecting);
  const [attempt, setAttempt] = useState(0);
  const { placement, node, run, restarts, state } = instance;
  useEffect(() => {
    let isOver = false;
    let connection = undefined as Connection<Controls> | undefined;
    const show = (next: Phase<Controls>): void => (isOver ? undefined : setPhase(next));
    const hold = async (): Promise<void> => {
      const { connect } = await load();
      if (isOver) return;
      const made = (connection = connect(box.current!, instance, (...asked) => new InstanceStream(instance.workload, ...asked)));
      void made.stream.opened.then(() => {
        show({ tone: "good", text: `Connected to ${instance.name} on ${instance.node}`, connection: made });
        return made.focus();
      });
      show({ tone: "idle", text: exitText(await made.stream.exited) });
    };
    show(connecting);
    hold().catch((error: unknown) => {
      const { message, hint } = problemOf(error);
      show({ tone: "warn", text: `${sentenceCase(message)}. ${hintText(hint)}` });
    });
    return () => {
      isOver = true;
      connection?.stream.close();
      connection?.dispose();
    };
  }, [attempt, follows && [placement, node, run, restarts, state].join()]);
  // All other keys belong to the program inside, Tab too.
  const leave = (event: KeyboardEvent): void => {
    if (event.key !== "F6" || !event.ctrlKey) return;
    event.preventDefault();
    event.stopPropagation();
    bar.current?.querySelector("button")?.focus();
  };
  const { tone, text, connection } = phase;
  return (
    <section class="card live" aria-label={label}>
      <header>
        <p role="status">
          <Status of={text} tone={tone} children={text} />
        </p>
        <div class="tools" ref={bar}>
          {connection === undefined ? (
            tone !== "busy" && <button onClick={() => setAttempt(attempt + 1)}>Connect again</button>
          ) : (
            <>
              {tools(connection.controls)}
              {document.fullscreenEnabled && (
                <button onClick={() => void box.current!.requestFullscreen().then(connection.focus)}>Full screen</button>
              )}
            </>
          )}
        </div>
      </header>
      <div class="glass" onKeyDownCapture={leave}>
        <div ref={box} />
      </div>
      <p class="more">
        Ctrl-F6 moves the keyboard back to the page. The log records that you opened this, and not what you type.
      </p>
    </section>
  );
}
