/** A profile's file. */
import { parseDocument } from "@aether/core/internal/metal/fleet-file/read";
import { plainProfile, profileCharsMax, readProfile } from "@aether/core/internal/sites/profile/file";
import { kindsOfTree } from "@aether/core/internal/sources/file/file-kinds";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";

const faultsShownMax = 20;

export async function loadProfile(path: string) {
  const text = plainProfile(await readTextFile(path, { what: "the profile", bytesMax: profileCharsMax }));
  const profile = readProfile(path, text);
  if (!("faults" in profile)) return { text, profile };
  const lines = profile.faults.map(({ line, column, message, hint }) =>
    printable(`${path}:${line}:${column}: ${message}; ${hint}`),
  );
  throw usage(lines.slice(0, faultsShownMax).join("\n"), "all keys are in docs/reference/profile-toml.md");
}

/** By its keys: it has a number as its version, and nothing that other kinds of file have. */
export async function isProfile(path: string): Promise<boolean> {
  if (!path.endsWith(".toml")) return false;
  const text = await readTextFile(path, { what: "the profile", bytesMax: profileCharsMax }).catch(() => "");
  const document = parseDocument(path, plainProfile(text));
  return "tree" in document && typeof document.tree["version"] === "number" && kindsOfTree(document.tree).length === 0;
}
