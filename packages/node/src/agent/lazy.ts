/** A part of the agent whose code is loaded when it is first needed, so that an agent without such work pays nothing for it. */
export class Lazy<Part> {
  readonly #open: () => Promise<Part>;
  #opening: Promise<Part> | undefined;
  #part: Part | undefined;
  #pendingUpdate: ((part: Part) => void) | undefined;

  /** `open` imports the code and makes the part. After a failure, the next request calls it again. */
  constructor(open: () => Promise<Part>) {
    this.#open = open;
  }

  /** Undefined until it is loaded. */
  get part(): Part | undefined {
    return this.#part;
  }

  /** Whether it is loaded, or is loading. */
  get isRequested(): boolean {
    return this.#opening !== undefined;
  }

  load(): Promise<Part> {
    this.#opening ??= this.#openAndUpdate().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  /** Gives the part its orders: at once if it is loaded, and else when it is. Only the last of the waiting updates runs. */
  update(apply: (part: Part) => void): void {
    if (this.#part === undefined) this.#pendingUpdate = apply;
    else apply(this.#part);
  }

  /** Waits for a load that is under way, and starts none. It never rejects. */
  async settled(): Promise<Part | undefined> {
    await this.#opening?.catch(() => undefined);
    return this.#part;
  }

  /** As {@link settled}, for a caller that closes the part: one that is still loading gets no orders. */
  retire(): Promise<Part | undefined> {
    this.#pendingUpdate = undefined;
    return this.settled();
  }

  async #openAndUpdate(): Promise<Part> {
    const part = await this.#open();
    const apply = this.#pendingUpdate;
    this.#part = part;
    this.#pendingUpdate = undefined;
    apply?.(part);
    return part;
  }
}
