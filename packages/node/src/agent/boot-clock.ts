/** Time since the boot. It includes suspend, see proc_uptime(5), and setting the date does not move it. */
import { uptime } from "node:os";
import type { AgentClock } from "./ports.ts";

/** Node's timers stand still in suspend, so a long wait looks at the clock this often. */
const sliceMs = 1_000;
const resolutionMs = 10;

export function bootClock(uptimeSeconds: () => number = uptime): AgentClock {
  const now = (): number => Math.round(uptimeSeconds() * 1_000);
  const after: AgentClock["after"] = (ms, f) => {
    const due = now() + ms;
    const poll = (): void => {
      const left = due - now();
      if (left <= 0) f();
      else timer = setTimeout(poll, Math.min(sliceMs, Math.max(resolutionMs, left)));
    };
    let timer = setTimeout(poll, Math.min(sliceMs, ms));
    return () => clearTimeout(timer);
  };
  return { now, after };
}
