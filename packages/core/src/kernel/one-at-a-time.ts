/** Runs asynchronous work in the order of the calls, each after the one before has settled. A failure reaches only its own caller. */
export class OneAtATime {
  #last: Promise<unknown> = Promise.resolve();

  run<A>(work: () => A | Promise<A>): Promise<A> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Resolves when all work that was begun so far has settled. */
  settle(): Promise<unknown> {
    return this.#last;
  }
}
