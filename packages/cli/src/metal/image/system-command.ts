/** `aether image system`. */
import { tagNamePattern, tagText, tagWord } from "@aether/core/internal/workloads/artifact/names";
import { uploadFile } from "../../workloads/artifact/artifacts.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { partOptions, wrongFlag } from "./options.ts";
import { listOwnFiles, type OwnFile } from "./own-files.ts";
import { fetchParts, type PartOptions } from "./parts.ts";
import { requirePrograms } from "../../base/tools/programs.ts";
import { steps, type Step } from "./steps.ts";
import { buildSystem, systemNeeds } from "./system.ts";
import { requireImageTokens } from "./tokens.ts";

export const run: Run = async (call, shell) => {
  const options = partOptions(call, shell);
  const name = call.text("name") ?? "debian";
  const more = call.texts("package").flatMap((text) => text.split(","));
  if (!tagNamePattern.test(name)) throw wrongFlag("name", name, tagWord.expected);
  const wrong = more.find((one) => !/^[a-z0-9][a-z0-9+.-]{0,99}[a-z0-9+]$/.test(one));
  if (wrong !== undefined) throw wrongFlag("package", wrong, "the name of a Debian package");
  const folder = call.text("files");
  const files = folder === undefined ? [] : await listOwnFiles(folder);
  requirePrograms(systemNeeds());
  return withConnection(call, shell, async (connection) => {
    await requireImageTokens(connection.api);
    const { system } = await provideSystem(connection, shell, steps(systemSteps, shell), { ...options, name, more, files });
    const profile = `[profiles.${name.replaceAll(/[^\w-]/g, "-")}]\nsystem = { driver = "image", artifact = "${system.artifact}" }`;
    printResult(call, shell, system, `# for a fleet file; then: aether apply FILE\n${profile}`);
    return exit.done;
  });
};

export const systemSteps = ["fetch Debian's packages", "build the system", "upload it"];

/** Runs the {@link systemSteps}. What is cached or uploaded already takes no time. */
export async function provideSystem(
  connection: Connection,
  shell: Shell,
  step: Step,
  options: PartOptions & { readonly name: string; readonly more: readonly string[]; readonly files?: readonly OwnFile[] },
) {
  const parts = await step(
    (report) => fetchParts(options, report),
    ({ kernel }) => `Linux ${kernel.release}`,
  );
  const file = await step(
    (report) => buildSystem(parts, options.more, report, options.files),
    () => "Debian 12",
  );
  const uploaded = await step(
    (report) => {
      const inStep = { ...shell, errIsTerminal: false, err: (line: string) => report(line.trim()) };
      return uploadFile(connection, inStep, file, { name: options.name, temporary: false });
    },
    (done) => `${tagText(done)}, ${bytesText(done.bytes)}`,
  );
  return {
    parts,
    system: { artifact: tagText(uploaded), digest: uploaded.digest, bytes: uploaded.bytes, kernel: parts.kernel.release },
  };
}
