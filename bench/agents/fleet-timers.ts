/** The timers of all agents in this process. They can be held, which stops the heartbeats and keeps the sessions. */
interface Timer {
  readonly fire: () => void;
  dueAt: number;
  handle?: NodeJS.Timeout;
}

const timers = new Set<Timer>();
let held = false;

/** Returns what cancels it. */
export function after(ms: number, f: () => void): () => void {
  const timer: Timer = { dueAt: performance.now() + ms, fire: () => timers.delete(timer) && f() };
  timers.add(timer);
  if (!held) timer.handle = setTimeout(timer.fire, ms);
  return () => timers.delete(timer) && clearTimeout(timer.handle);
}

/** Every timer comes later by the time that `f` takes, so no burst follows. Beyond about 6 s the leader suspects agents. */
export async function withoutHeartbeats<T>(f: () => Promise<T>): Promise<T> {
  const since = performance.now();
  held = true;
  for (const { handle } of timers) clearTimeout(handle);
  try {
    return await f();
  } finally {
    const heldMs = performance.now() - since;
    held = false;
    for (const timer of timers) {
      timer.handle = setTimeout(timer.fire, Math.max(0, timer.dueAt - since));
      timer.dueAt += heldMs;
    }
  }
}
