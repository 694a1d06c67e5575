/** Runs an update one at a time. All callers that ask while one runs share the next, which sees all their changes. */
export class SerialUpdates<Result> {
  readonly #update: () => Promise<Result>;
  #last: Promise<unknown> = Promise.resolve();
  #queued: Promise<Result> | undefined;

  /** `update` must not reject. */
  constructor(update: () => Promise<Result>) {
    this.#update = update;
  }

  request(): Promise<Result> {
    this.#queued ??= this.#last.then(() => {
      this.#queued = undefined;
      return this.#update();
    });
    this.#last = this.#queued;
    return this.#queued;
  }

  /** Resolves when all that were requested have ended. */
  settle(): Promise<unknown> {
    return this.#last;
  }
}
