/** Up to 0.2.0 loops polled, and so asked no subscriptions of what they were given. This polls today's controllers. */
import type { Command } from "@aether/core/internal/kernel/command";
import { asWorld, type OwnWorld } from "../core/parameters.ts";
import type { Answer, EventStore } from "../store/types.ts";
import type { Log } from "@aether/node/internal/base/process/log";
import type { ControllerContext, NodeController, Reconciler } from "@aether/node/internal/cluster/runner/controller";

export type PolledStore = Pick<EventStore, "role"> & { readonly world: OwnWorld };
type Submit = ControllerContext["submit"];

export const submitterOf =
  (store: Pick<EventStore, "submit">, name: string): Submit =>
  (command: Command) =>
    new Promise<Answer>((resolve) => store.submit({ command, actor: { name, role: "member" }, request: null }, resolve));

/** Starts the controllers anew for each leadership. Each look is a sweep. */
export class PolledControllers {
  stopped = false;
  readonly #controllers: readonly NodeController[];
  readonly #ports: { readonly store: PolledStore; readonly submit: Submit; readonly now: () => number; readonly log: Log };
  #started: { readonly term: number; readonly reconcilers: readonly Reconciler[] } | null = null;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(controllers: readonly NodeController[], store: PolledStore, submit: Submit, now: () => number, log: Log) {
    this.#controllers = controllers;
    this.#ports = { store, submit, now, log };
  }

  /** Resolves when the effects of earlier leaderships have ended. */
  get ended(): Promise<unknown> {
    return this.#ended;
  }

  observeRole(): void {
    for (const controller of this.#controllers) controller.onRole?.(this.#ports.store.role);
    if (this.#started === null || this.#leads(this.#started.term)) return;
    this.#ended = Promise.allSettled([this.#ended, ...this.#started.reconcilers.map(async (one) => one.stop?.())]);
    this.#started = null;
  }

  async look(): Promise<void> {
    const { store, submit, now, log } = this.#ports;
    const { term } = store.role;
    const isActive = (): boolean => this.#leads(term);
    this.observeRole();
    if (!isActive()) return;
    const context = { world: asWorld(store.world), isActive, submit, wake: () => undefined, wakeIn: () => undefined };
    this.#started ??= { term, reconcilers: this.#controllers.map((one) => one.start(context)) };
    for (const reconciler of this.#started.reconcilers) {
      if (!isActive()) return;
      for (const command of await reconciler.reconcile({ changed: new Set(), due: [], sweep: true }, now())) {
        const answer = await submit(command);
        if (!answer.ok) log.warn("command-refused", { command: command.type, message: answer.rejection.message });
      }
    }
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.observeRole();
    await this.#ended;
  }

  #leads(term: number): boolean {
    const { role } = this.#ports.store;
    return !this.stopped && role.state === "leader" && role.term === term;
  }
}

/** One look at a time. The function returned ends it, and waits for the last look. */
export function poll(ms: number, look: () => Promise<void>, onError: (message: string) => void): () => Promise<void> {
  let busy: Promise<void> | null = null;
  const timer = setInterval(() => {
    busy ??= look()
      .catch((error: unknown) => onError(error instanceof Error ? error.message : String(error)))
      .finally(() => (busy = null));
  }, ms);
  return async () => {
    clearInterval(timer);
    await busy;
  };
}
