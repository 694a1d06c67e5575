/** References in a workload file. Any `${…}` that is no reference is a shell's or a script's, and stays. */
import { replaceReferences, type ReferenceFault, type ReferenceSources } from "../../config/references.ts";
import { escapeInCommand, referenceForm } from "../spec/references.ts";

/** An escape, or what looks like a reference. `${env:-dev}` is a shell's default. */
const pieces = new RegExp(String.raw`(\$\$\{|\$\{(?:env|secrets?):(?![-=+?])[^{}\n]{0,600}\}?|\$\{${referenceForm}\})`);
const candidate = new RegExp(String.raw`^\$\{(${referenceForm})\}$`);
/** An escape, or what a blueprint knows of its application (delivery/blueprint/copy.ts). No variable can have such a name. */
const ofApplication = /\$\$\{|\$\{env:(app\.(?:name|stage))\}/g;
/** Text that ends inside the path of a secret. */
const openSecret = /(?<!\$)\$\{secrets:(?:[^{}]|\$\{env:app\.\w+\})*$/;

/**
 * Fills in `${env:…}`. With `keepsSecrets` the node reads the result again, so every plain `${` in it is escaped.
 * `candidates` have the form of a reference to the instance. Those in `references` are left for the node, and the others are plain text.
 */
export function interpolate(
  written: string,
  env: ReferenceSources["env"],
  keepsSecrets: boolean,
  references?: ReadonlySet<string>,
) {
  const faults: ReferenceFault[] = [];
  const candidates: string[] = [];
  const escaped = (text: string): string => {
    if (keepsSecrets) return text.split("${").join("$${");
    return references === undefined ? text : escapeInCommand(text);
  };
  let done = "";
  let plain = "";
  // These are filled in first, so that they can stand in the path of a secret.
  const named = written.replaceAll(ofApplication, (piece, name: string | undefined, at: number) => {
    if (name === undefined) return piece;
    const dataName = name === "app.name" ? env["app.data_name"] : undefined;
    if (dataName !== undefined && openSecret.test(written.slice(Math.max(0, at - 600), at))) return dataName;
    if (env[name] === undefined)
      faults.push({ message: `${piece} has no value here`, expected: "a blueprint, and for app.stage a --stage" });
    return env[name] ?? "none";
  });
  for (const [at, piece] of named.split(pieces).entries()) {
    const inner = at % 2 === 0 ? undefined : candidate.exec(piece)?.[1];
    const what = inner === undefined ? "secret" : "reference";
    if (inner !== undefined) candidates.push(inner);
    if (at % 2 === 0 || (inner !== undefined && references?.has(inner) !== true)) plain += piece;
    else if (inner === undefined && !piece.startsWith("${secrets:")) {
      const replaced = replaceReferences(piece, { env, readSecret: () => undefined });
      faults.push(...replaced.faults);
      plain += replaced.text;
    } else if (inner === undefined && !keepsSecrets) {
      faults.push({
        message: "a secret here would be shown to others",
        expected: "secrets only in environment, commands, files and user data",
      });
    } else if (plain.endsWith("$")) {
      faults.push({ message: `a $ before a ${what} would escape it`, expected: `the $ as part of the ${what}` });
    } else {
      done = done + escaped(plain) + piece;
      plain = "";
    }
  }
  return { text: done + escaped(plain), faults, candidates };
}
