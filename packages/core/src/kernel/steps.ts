/** Long work that yields between its small steps, so that its caller can share the event loop with Raft. */
export type Steps<A> = Generator<void, A, undefined>;

/** Does all steps at once. */
export function finish<A>(steps: Steps<A>): A {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
