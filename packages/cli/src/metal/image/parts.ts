/** What the generic image and the system are both made of. */
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { systemFolder } from "@aether/node/internal/agent/folder";
import { agentProgramName } from "@aether/node/internal/base/process/agent-program";
import { agentNodeOptions } from "@aether/node/internal/base/process/node-options";
import { agentUnitText } from "../../base/bundle/agent-unit.ts";
import type { BundleParts } from "../../base/bundle/bundle-files.ts";
import { ownBundleParts } from "../../base/bundle/bundle.ts";
import { openDebian, type Debian, type DebianOptions } from "./debian.ts";
import { Kernel, type KernelName } from "./kernel.ts";
import { Tools } from "./tools.ts";

export interface PartOptions extends DebianOptions {
  readonly kernel: KernelName;
  /** As the kernel's parameter: ttyS1,115200. */
  readonly console?: string | undefined;
}

export interface Parts {
  readonly debian: Debian;
  readonly tools: Tools;
  readonly kernel: Kernel;
  readonly commandLine: string;
  readonly aether: Required<BundleParts>;
  /** A cache key for the recipe, the tools, the kernel and Node. A cache that holds `commandLine` or `aether` must add them. */
  readonly identity: readonly string[];
}

export type ReportProgress = (doing: string) => void;

/** Raise it when the code changes what an image holds. */
const recipe = "3";

export const agentUnit = agentUnitText(
  ["/opt/aether/bin/node", ...agentNodeOptions, `/opt/aether/${agentProgramName}`, "agent", "--data-dir", systemFolder],
  systemFolder,
);

export async function fetchParts(options: PartOptions, report: ReportProgress): Promise<Parts> {
  const aether = ownBundleParts();
  report("package lists");
  const debian = await openDebian(options);
  report("programs");
  const tools = await Tools.unpack(debian);
  report("kernel");
  const kernel = await Kernel.unpack(debian, tools, options.kernel);
  const identity = [recipe, tools.folder, kernel.folder, JSON.stringify(kernel.flavour), aether.nodeVersion];
  return { debian, tools, kernel, commandLine: kernel.commandLine(options.console), aether, identity };
}

export const computeDigest = (from: string | Buffer): string =>
  hash("sha256", typeof from === "string" ? readFileSync(from) : from);
