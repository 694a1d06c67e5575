/** A move is one way of doing an act. The functions here make a move out of others: interrupted, side by side, or while a node is away. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { exit } from "../../../base/terminal/failure.ts";
import type { Ended, Running } from "../../../testing/operator.ts";
import type { Application, Model } from "./model.ts";
import type { Nodes } from "./nodes.ts";
import type { Site } from "./site.ts";
import { hasSucceeded, type Command, type Terminal } from "./terminal.ts";

export interface Move {
  /** Whether the manual lets an operator do it now. */
  readonly when: (application: Application, model: Model) => boolean;
  /** Changes the model to what the operator expects afterwards. */
  readonly expect?: (application: Application, model: Model) => void;
  readonly run: (scene: Scene) => Promise<void>;
  /** It must succeed while a node is away like this. Otherwise see {@link whileNodeReturns}. */
  readonly worksWhile?: readonly Model["away"][];
  /** Without this, the other applications may not fail a single request. */
  readonly disturbsAll?: boolean;
  /** It takes many times as long as the other moves of its act, so a run makes it only once. */
  readonly isSlow?: boolean;
  /** The other site cannot do it. */
  readonly site?: "local" | "hosts";
}

export interface Scene {
  readonly site: Site;
  readonly nodes: Nodes;
  /** The application before the step, with its name then, and as it should be afterwards. */
  readonly before: Application;
  readonly name: string;
  readonly after: Application;
  readonly modelBefore: Model;
  readonly model: Model;
  readonly aether: (line: string, options?: Omit<Command, "line">) => Promise<void>;
}

const insistMs = 60_000;

/** The operator presses Ctrl-C when a command has begun its work, and types the command again. */
export const interrupted = (move: Move, expectAlso?: Move["expect"]): Move => ({
  ...move,
  worksWhile: [],
  expect(application, model) {
    move.expect?.(application, model);
    expectAlso?.(application, model);
  },
  async run(scene) {
    const { terminal } = scene.site;
    await scene.nodes.bringBack();
    await runWith(move, scene, async (command) => {
      const running = terminal.begin(command, (typed) => `timeout --signal INT 1 ${typed}`);
      await untilAtWork(running);
      running.process.kill("SIGINT");
      await running.ended;
      await insist(terminal, command, await terminal.begin(command).ended);
    });
  },
});

/** The second move begins while the first one's command runs. The cluster may refuse either until the other has ended. */
export const overlapping = (first: Move, second: Move): Move => ({
  when: (application, model) => first.when(application, model) && second.when(application, model),
  disturbsAll: first.disturbsAll === true || second.disturbsAll === true,
  expect(application, model) {
    first.expect?.(application, model);
    second.expect?.(application, model);
  },
  async run(scene) {
    const { terminal } = scene.site;
    await scene.nodes.bringBack();
    const runSecond = () =>
      runWith(second, scene, async (command) => insist(terminal, command, await terminal.begin(command).ended));
    let secondRun: Promise<void> | undefined;
    await runWith(first, scene, async (command) => {
      const running = terminal.begin(command, (typed) => `${typed} & sleep 1`);
      secondRun ??= untilAtWork(running).then(runSecond);
      await secondRun;
      terminal.record("wait");
      await insist(terminal, command, await running.ended);
    });
  },
});

/** A command that needs the node may wait or fail. The operator brings the node back meanwhile, and types a failed command again. */
export async function whileNodeReturns(move: Move, scene: Scene): Promise<void> {
  const { terminal } = scene.site;
  // A dead node returns before its fence in one step, and after it in the next.
  const watchSeconds = scene.modelBefore.away === "dead" && scene.model.period % 4 >= 2 ? 12 : 2;
  await runWith(move, scene, async (command) => {
    if (scene.nodes.away === null) return terminal.run(command);
    const running = terminal.begin(command, (typed) => `${typed} & sleep ${watchSeconds}`);
    await Promise.race([running.ended, untilAtWork(running).then(() => sleep(watchSeconds * 1_000))]);
    await scene.nodes.bringBack();
    terminal.record("wait");
    const ended = await running.ended;
    const hasHung = ended.code === null;
    if (hasSucceeded(command, ended) || hasHung) return terminal.accept(command, ended);
    await insist(terminal, command, await terminal.begin(command).ended);
  });
  await scene.nodes.bringBack();
}

const runWith = (move: Move, scene: Scene, type: (command: Command) => Promise<void>): Promise<void> =>
  move.run({ ...scene, aether: (line, options) => type({ line, ...options }) });

/** A command prints its plan or its progress at about the time of its request. */
async function untilAtWork({ process, ended }: Running): Promise<void> {
  await Promise.race([once(process.stdout!, "data"), once(process.stderr!, "data"), ended]);
  await sleep(300);
}

/** Types the command again while the cluster refuses it. */
async function insist(terminal: Terminal, command: Command, first: Ended): Promise<void> {
  const deadline = performance.now() + insistMs;
  let ended = first;
  while (ended.code === exit.rejected && performance.now() < deadline) {
    await sleep(2_000);
    ended = await terminal.begin(command, (typed) => `sleep 2; ${typed}`).ended;
  }
  terminal.accept(command, ended);
}
