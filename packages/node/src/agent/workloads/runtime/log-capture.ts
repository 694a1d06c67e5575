/** The part of the shim that writes the log: log-capture.sh, which runs log-capture.pl. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { logBytesMax, logName, marksPrefix, rotationName } from "./log-format.ts";

const genericCalls = { create: 20, control: 21, wait: 22, clock: 113 };
/** The numbers of epoll_create1, epoll_ctl, epoll_pwait and clock_gettime. */
const systemCalls: Partial<Record<NodeJS.Architecture, typeof genericCalls>> = {
  x64: { create: 291, control: 233, wait: 281, clock: 228 },
  arm64: genericCalls,
  riscv64: genericCalls,
};

/** After so long without output, `sleep` takes the place of Perl, which needs four times its memory. */
export const captureIdleMs = 10_000;

const calls = systemCalls[process.arch];
export const captureProgram = calls === undefined ? "exit 127" : embed(import.meta.url, "./log-capture.pl");

export const captureFunctions = fillScript(embed(import.meta.url, "./log-capture.sh"), {
  log_name: logName,
  marks_prefix: marksPrefix,
  limit_file: `../${rotationName}`,
  default_limit: logBytesMax,
  idle_ms: captureIdleMs,
  system_calls: calls === undefined ? [] : [calls.create, calls.control, calls.wait, calls.clock].map(String),
});
