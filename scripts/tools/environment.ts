/** Where the tools lie, and how tests find them. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { tools } from "./table.ts";

const { env } = process;
export const toolsFolder = env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
/** With AETHER_TEST_COREUTILS=rust this folder is first on the PATH. */
export const rustCoreutils = join(toolsFolder, "aether-uutils");

const listPath = (): readonly string[] => (env["PATH"] ?? "").split(delimiter);
export const isOnPath = (program: string): boolean => listPath().some((folder) => existsSync(join(folder, program)));

/** For this process and its children. conda-forge's builds come first on the PATH: they stand in for Debian's that are too old. */
export function useTools(): void {
  const listFolders = (isConda: boolean): readonly string[] =>
    tools
      .filter(({ conda }) => (conda !== undefined) === isConda)
      .flatMap(({ folder = "", path = [] }) => path.map((one) => join(toolsFolder, folder, one)));
  const coreutils = env["AETHER_TEST_COREUTILS"] === "rust" ? [rustCoreutils] : [];
  if (!coreutils.every(existsSync)) throw new Error("the Rust coreutils are not installed; run: npm run test:tools");
  env["PATH"] = [...new Set([...coreutils, ...listFolders(true), ...listPath(), "/usr/sbin", ...listFolders(false)])].join(
    delimiter,
  );
  const python = join(toolsFolder, "aether-otlp/bin/python");
  if (existsSync(python)) env["AETHER_TEST_OTLP_PYTHON"] ??= python;
}
