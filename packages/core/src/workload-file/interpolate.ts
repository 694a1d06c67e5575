/** References in a workload file. Any `${…}` but `${env:…}` and `${secrets:…}` is a shell's or a script's, and stays. */
import { replaceReferences, type ReferenceFault, type ReferenceSources } from "../config/references.ts";

/** An escape, or what looks like a reference. `${env:-dev}` is a shell's default. */
const pieces = /(\$\$\{|\$\{(?:env|secrets?):(?![-=+?])[^{}\n]{0,600}\}?)/;

/** Fills in `${env:…}`. With `keepsSecrets` the node reads the result again, so every plain `${` in it is escaped. */
export function interpolate(written: string, env: ReferenceSources["env"], keepsSecrets: boolean) {
  const faults: ReferenceFault[] = [];
  const escaped = (text: string): string => (keepsSecrets ? text.split("${").join("$${") : text);
  let [done, plain] = ["", ""];
  for (const [at, piece] of written.split(pieces).entries()) {
    if (at % 2 === 0) plain += piece;
    else if (!piece.startsWith("${secrets:")) {
      const replaced = replaceReferences(piece, { env, readSecret: () => undefined });
      faults.push(...replaced.faults);
      plain += replaced.text;
    } else if (!keepsSecrets) {
      faults.push({
        message: "a secret here would be shown to others",
        expected: "secrets only in environment, files and user data",
      });
    } else if (plain.endsWith("$")) {
      faults.push({ message: "a $ before a secret would escape it", expected: "the $ as part of the secret" });
    } else [done, plain] = [done + escaped(plain) + piece, ""];
  }
  return { text: done + escaped(plain), faults };
}
