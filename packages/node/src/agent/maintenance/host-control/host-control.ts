/** How an agent reboots its host, and whether it may. */
import { readFileSync } from "node:fs";
import { runToEnd } from "@aether/system/internal/run-to-end";

export interface HostControl {
  /** Why this agent takes no such order; null if it does. */
  readonly refusal: string | null;
  /** Resolves when the system has accepted it. `installer`: the next boot is the installer's. */
  reboot(into: "system" | "installer"): Promise<void>;
}

export interface ProcessFacts {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly parent: number;
  /** The text of /proc/self/cgroup. */
  readonly cgroups: string;
}

const runMs = 60_000;

export function ownFacts(): ProcessFacts {
  const facts = { env: process.env, parent: process.ppid };
  try {
    return { ...facts, cgroups: readFileSync("/proc/self/cgroup", "utf8") };
  } catch {
    return { ...facts, cgroups: "" };
  }
}

/**
 * Only the main process of Aether's own system unit owns its host. A further agent, `aether-agent-NAME`, shares it with others. The parent (pid
 * 1) rules out the unit's child processes, and systemd's INVOCATION_ID rules out workloads.
 */
export const ownsHost = ({ env, parent, cgroups }: ProcessFacts): boolean =>
  parent === 1 &&
  (env["INVOCATION_ID"] ?? "") !== "" &&
  /:\/system\.slice\/(?:aether-agent|aetherd|aetherd-agent)\.service(?:\/|$)/m.test(cgroups);

/** `reboot` is AETHER_REBOOT. A program takes the place of both `systemctl reboot` and `chooseInstaller`. */
export function hostControl(
  { reboot: setting, bootId }: { readonly reboot: string; readonly bootId: string | null },
  facts: ProcessFacts,
  chooseInstaller: () => Promise<unknown>,
): HostControl {
  // Without it nobody could tell that the reboot has happened.
  if (bootId === null) return refusing("its kernel tells no boot id");
  if (setting.startsWith("/")) return { refusal: null, reboot: (into) => run(setting, into) };
  if (setting === "auto" && ownsHost(facts))
    return {
      refusal: null,
      async reboot(into) {
        if (into === "installer") await chooseInstaller();
        await run("systemctl", "reboot");
      },
    };
  return refusing(
    setting === "auto"
      ? "its agent may not reboot or change the host: Aether's systemd unit did not start it (docs/guides/maintenance/reboot.md)"
      : "its agent has AETHER_REBOOT=off",
  );
}

const refusing = (refusal: string): HostControl => ({ refusal, reboot: () => Promise.reject(new Error(refusal)) });

async function run(program: string, word: string): Promise<void> {
  const { error, stderr } = await runToEnd(program, [word], { timeout: runMs, killSignal: "SIGKILL" });
  // SIGTERM counts as success: the shutdown that the program has begun may end it.
  if (error === null || error.signal === "SIGTERM") return;
  const cause = error.killed === true ? `no answer within ${runMs / 1_000} s` : stderr.trim() || `code ${error.code}`;
  throw new Error(`${program} ${word} failed: ${cause.slice(0, 300)}`);
}
