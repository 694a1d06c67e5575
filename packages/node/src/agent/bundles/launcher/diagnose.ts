/** A report for whoever helps. It is made of facts that hold no secret: it quotes no file of a component, and no log of a service. */
import { statfs } from "node:fs/promises";
import { release } from "node:os";
import { join } from "node:path";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readIfThere } from "@aether/system/internal/durable-file";
import { readSigners, signersPath } from "./admit.ts";
import { bundleText, nameBundle } from "./events.ts";
import { formatStep } from "./format-event.ts";
import { programRunner } from "./host.ts";
import { Journal } from "./journal.ts";
import type { LauncherOptions } from "./launch.ts";
import { runLauncher } from "./run.ts";
import { readHistory, readInstalled } from "./state.ts";

/** Lines by section. A section that cannot be read says why, and the others are still there. */
export async function diagnose(options: Omit<LauncherOptions, "verb" | "onEvent">): Promise<Record<string, readonly string[]>> {
  const { root = "/", launcherVersion } = options;
  const output = async (...words: [string, ...string[]]): Promise<readonly string[]> => {
    const { stdout, stderr } = await programRunner(root)(words);
    return `${stdout}${stderr}`.split("\n").filter((line) => line.trim() !== "");
  };
  const sections: Record<string, () => Promise<readonly string[]>> = {
    async host() {
      const system = await readIfThere(join(root, "etc/os-release"));
      const { bavail, bsize } = await statfs(root);
      const name = /^PRETTY_NAME="?([^"\n]*)/m.exec(system ?? "")?.[1] ?? "unknown system";
      const facts = [`${name}, Linux ${release()}, ${process.arch}`, `clock ${new Date().toISOString()}`];
      return [...facts, `${bytesText(bavail * bsize)} free on /`, `launcher ${launcherVersion}`];
    },
    async installed() {
      const installed = await readInstalled(root);
      if (installed === null) return [];
      const { index, id, at, inputs, previous } = installed;
      return [
        `${bundleText(index)} ${id}, since ${new Date(at).toISOString()}`,
        `components: ${index.components.map(({ kind }) => kind).join(", ")}`,
        ...Object.entries(inputs).map(([name, value]) => `${name}=${value}`),
        ...(previous === undefined ? [] : [`before it: ${bundleText(previous.index)}`]),
      ];
    },
    signers: async () => (await readSigners(signersPath(root)))?.signers.map(({ principals }) => principals) ?? [],
    async unfinished() {
      const journal = await Journal.read(root, await readInstalled(root));
      if (journal === null) return [];
      return [`${journal.beginning.verb} ${bundleText(nameBundle(journal.beginning.bundle))}`, ...journal.steps.map(formatStep)];
    },
    async check() {
      const { outcome, steps, error } = await runLauncher({ ...options, verb: "check" });
      return [outcome, ...steps.map(formatStep), ...(error === undefined ? [] : [`  ${error.message}; ${error.hint}`])];
    },
    history: async () =>
      (await readHistory(root)).flatMap(({ at, verb, bundle, outcome, error, left = [] }) => [
        `${new Date(at).toISOString()} ${verb}${bundle === null ? "" : ` ${bundleText(bundle)}`}: ${outcome}`,
        ...(error === undefined ? [] : [`  ${error.message}`]),
        ...left.map((text) => `  not undone: ${text}`),
      ]),
    failedUnits: () => output("systemctl", "list-units", "--failed", "--no-legend", "--plain"),
    dpkgAudit: () => output("dpkg", "--audit"),
  };
  const report: Record<string, readonly string[]> = {};
  for (const [name, collect] of Object.entries(sections))
    report[name] = await collect().catch((error: unknown) => [`cannot be read: ${errorText(error)}`]);
  return report;
}
