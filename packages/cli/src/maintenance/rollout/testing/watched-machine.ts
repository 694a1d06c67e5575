/** The lab's first machine, watched and switched without starting a command each time, so that a power cut meets a short step. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { InstanceRecord } from "@aether/cloud/internal/local/registry";
import type { OperationAnswer, TargetAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { clientOf } from "../../../base/context/api.ts";
import { connectContext } from "../../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../../base/context/contexts.ts";
import { waitFor } from "../../../base/terminal/wait.ts";
import { withBmc } from "../../../metal/lab/client.ts";
import { listBoxes, readJson, type Lab } from "../../../metal/lab/lab-file.ts";
import type { Tutorial } from "../../../metal/lab/testing/tutorial.ts";

const node = "lab-1";
const deployment = "lab";

export const until = <A>(what: string, read: () => Promise<A | false>): Promise<A> =>
  waitFor({ what, withinMs: 1_800_000, everyMs: 250 }, async () => {
    const ready = await read();
    return ready === false ? { waiting: what } : { ready };
  });

export class WatchedMachine {
  readonly #page: Tutorial;
  readonly #home: string;
  #connection: ReturnType<typeof connectContext> | undefined;
  #consoleStart = 0;

  constructor(page: Tutorial) {
    this.#page = page;
    this.#home = join(page.shell.folder, "home/.aether");
  }

  /** Since {@link clearConsole}. */
  get console(): string {
    return readFileSync(join(this.#page.files.folder, "box1/console.log"), "latin1").slice(this.#consoleStart);
  }

  /** The boot entries that the firmware has started. */
  get boots(): readonly string[] {
    return [...this.console.matchAll(/BdsDxe: starting Boot\w+ "([^"]+)"/g)].map(([, name = ""]) => name);
  }

  clearConsole = (): void => void (this.#consoleStart += this.console.length);

  /** Resolves with the time at which the console had it. */
  shows = (text: RegExp): Promise<number> =>
    until(`the console shows ${text.source}`, async () => text.test(this.console) && Date.now());

  /** The newest one. */
  async rollout(): Promise<OperationAnswer & { readonly target: TargetAnswer }> {
    const client = await this.#client();
    const id = await until("a rollout starts", async () => {
      const { state, operation } = await client.rollouts.get(deployment);
      return state !== "requested" && (operation ?? false);
    });
    return { ...(await client.operations.get(id)), target: await client.operations.target(id, node) };
  }

  /** Resolves at that step, or at the rollout's end. It rejects if the machine was never changed, or is left to an operator. */
  reach = (step: string) =>
    until(`the rollout reaches ${step}`, async () => {
      const rollout = await this.rollout();
      if (["failed", "needs-operator"].includes(rollout.state)) throw new Error(`${rollout.state}: ${rollout.target.why}`);
      return (rollout.target.step === step || !["running", "stopping"].includes(rollout.state)) && rollout;
    });

  ended = () => this.reach("its end");

  /** The confirmed system's label, as the node has reported it. */
  async runs(): Promise<string | undefined> {
    return (await (await this.#client()).rollouts.get(deployment)).nodes[0]?.running?.label;
  }

  async cutPower(): Promise<void> {
    const lab = await readJson<Lab>(this.#page.files.lab);
    for (const box of lab === null ? [] : listBoxes(lab))
      await withBmc(this.#page.files, (bmc) => bmc.reset(box, "ForceRestart"));
  }

  /** The members stand still meanwhile, so they neither answer the machine nor reset it. */
  async withoutMembers<A>(work: () => Promise<A>): Promise<A> {
    const folder = join(this.#home, "clusters/local/instances");
    const records = readdirSync(folder)
      .filter((name) => /^[^.].*\.json$/.test(name))
      .map((name) => JSON.parse(readFileSync(join(folder, name), "utf8")) as InstanceRecord);
    const signal = (name: NodeJS.Signals): void => {
      for (const record of records) if (record.process !== null) process.kill(record.process.pid, name);
    };
    await this.close();
    signal("SIGSTOP");
    try {
      return await work();
    } finally {
      signal("SIGCONT");
    }
  }

  async close(): Promise<void> {
    (await this.#connection)?.close();
    this.#connection = undefined;
  }

  async #client() {
    this.#connection ??= readContexts(this.#home).then((contexts) =>
      connectContext(chooseContext(contexts, undefined, undefined)),
    );
    return clientOf((await this.#connection).api);
  }
}
