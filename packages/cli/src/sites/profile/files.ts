/** A profile's file, and the file of its signatures: blocks as ssh-keygen writes them, one after the other. */
import { decodeToml } from "@aether/core/internal/config/toml/text";
import { plainProfile, profileCharsMax, readProfile } from "@aether/core/internal/sites/profile/file";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readTextFile } from "../../base/terminal/text-file.ts";

const faultsShownMax = 20;

export async function loadProfile(path: string) {
  const text = plainProfile(await readTextFile(path, { what: "the profile", bytesMax: profileCharsMax, decode: decodeToml }));
  const profile = readProfile(path, text);
  if (!("faults" in profile)) return { text, profile };
  const lines = profile.faults.map(({ line, column, message, hint }) =>
    printable(`${path}:${line}:${column}: ${message}; ${hint}`),
  );
  throw usage(lines.slice(0, faultsShownMax).join("\n"), "all keys are in docs/reference/profile-toml.md");
}

export const splitSignatures = (text: string): readonly string[] =>
  text.match(/-----BEGIN SSH SIGNATURE-----[^-]*-----END SSH SIGNATURE-----/g) ?? [];
