/**
 * Decides which parts of a variable, a command or a config become secrets, and their names (docs/handbook/compose.md#variables-and-passwords).
 *
 * - All that comes from `.env`, an env file or the shell does, whatever its name. A variable of the project is one secret wherever it is used.
 * - Of what the Compose file itself has, only what looks like a password does. That file is no secret, so a miss reveals nothing new.
 *
 * A cluster below feature level 9 cannot change a secret with a release, and has none in commands. It gets only the passwords as secrets.
 */
import { findPassword } from "@aether/core/internal/workloads/spec/passwords";
import { child, scalarText, type Node } from "../read/tree.ts";
import type { VariableUse } from "../read/variable-uses.ts";
import { secretName, withSecrets, type Conversion, type WantedSecret } from "./conversion.ts";

/** A part of a text that a secret replaces. */
interface Hidden {
  readonly text: string;
  readonly at: number;
  readonly secret: WantedSecret;
}

/** The value of a service's variable `name`, as the blueprint writes it. */
export function hideInVariable(c: Conversion, service: string, name: string, node: Node): string {
  const text = scalarText(node) ?? "";
  const found = findPassword(name, text);
  const isCopy = !node.uses?.length && found !== undefined && c.project.variables[name] === text;
  const uses = isCopy ? [{ variable: name, text, at: 0 }] : (node.uses ?? []);
  const isFound = (use: VariableUse): boolean => use.at === found?.at && use.text === found.text;
  const parts = uses.flatMap((use) => hideUse(c, service, use, isFound(use) || isPassword(use)));
  if (found === undefined || parts.some((part) => part.at <= found.at && endOf(part) >= endOf(found)))
    return replace(c, text, parts);
  const secret = { name: secretName(c.application.asWritten, `${service}.${name}${found.text === text ? "" : ".password"}`) };
  const apart = parts.flatMap((part) => without(part, found));
  return replace(c, text, [...apart, { ...found, secret }]);
}

export function hideInCommand(c: Conversion, service: string, word: Node): string {
  const uses = c.network?.supports("commandSecrets") === false ? [] : (word.uses ?? []);
  return replace(c, scalarText(word) ?? "", hideUses(c, service, uses));
}

/** The `content` of the config `name`. */
export function hideInConfig(c: Conversion, name: string, content: Node): string {
  const text = scalarText(content) ?? "";
  // A file that is one reference gets the secret's bytes, and with them the line break that protects the last one of a text.
  const parts = hideUses(c, name, content.uses ?? []).map((part) =>
    part.text === text && text.endsWith("\n") ? shorten(part, part.at, text.length - 1) : part,
  );
  return replace(c, text, parts);
}

/** The keys of a blueprint that hold a variable, a command or a file. */
const holdsSecrets =
  /\.(?:(?:environment|headers)\..+|command|args|content|(?:backup|stop)\.(?:before|after)|peers\.(?:join|leave))$/;

/** The same service or project, with references in the texts of its `x-aether`. These are a blueprint's already, so nothing is escaped. */
export function hideInOverrides(c: Conversion, owner: string, node: Node): Node {
  const hide = (each: Node): Node => {
    const { value, place, uses = [] } = each;
    if (Array.isArray(value)) return { ...each, value: value.map(hide) };
    if (value instanceof Map) return { ...each, value: new Map(Array.from(value, ([key, inner]) => [key, hide(inner)])) };
    if (typeof value !== "string" || !holdsSecrets.test(place.key) || place.key.includes(".build.")) return each;
    return { ...each, value: replace(c, value, hideUses(c, owner, uses), (plain) => plain) };
  };
  const overrides = child(node, "x-aether");
  if (overrides === undefined || !hidesAll(c)) return node;
  return { ...node, value: new Map([["x-aether", hide(overrides)]]) };
}

const hidesAll = (c: Conversion): boolean => c.network?.supports("projectValues") !== false;

const isPassword = ({ variable, text }: VariableUse): boolean => findPassword(variable, text)?.text === text;

const hideUses = (c: Conversion, owner: string, uses: readonly VariableUse[]): readonly Hidden[] =>
  uses.flatMap((use) => hideUse(c, owner, use, isPassword(use)));

/** `owner`: the service or config. It names a value that is not the project's variable as it stands, such as one of an env file. */
function hideUse(
  c: Conversion,
  owner: string,
  { variable, text, at, isOfEnvFile }: VariableUse,
  isKnown: boolean,
): readonly Hidden[] {
  const { variables, fileVariables, root } = c.project;
  // The converter has made this variable up, and the project's name is no secret.
  if (text === "" || variable === "COMPOSE_PROJECT_NAME" || !(isKnown || hidesAll(c))) return [];
  // The shell of one computer may equal a line of an env file by chance, and the spec must not depend on that.
  const isShared = (isOfEnvFile === true && !isKnown ? fileVariables : variables)[variable] === text;
  const isTaken = child(child(root, "secrets"), variable) !== undefined;
  const sharedName = isTaken ? `${variable}.variable` : variable;
  const folder = isKnown ? c.application.asWritten : c.application.name;
  const secret = isShared
    ? { name: secretName(folder, sharedName), variable }
    : { name: secretName(folder, `${owner}.${variable}`) };
  // A secret cannot hold a reference to another.
  const references = Array.from(text.matchAll(/\$\{secrets:[^{}]*\}/g), (found) => ({ text: found[0], at: at + found.index }));
  return references.reduce<readonly Hidden[]>(
    (parts, cut) => parts.flatMap((part) => without(part, cut)),
    [{ text, at, secret }],
  );
}

const endOf = ({ at, text }: Omit<Hidden, "secret">): number => at + text.length;

/** It is no longer the whole value of a variable, so it must not have that variable's secret. */
const shorten = ({ text, at, secret }: Hidden, start: number, end: number): Hidden => ({
  text: text.slice(start - at, end - at),
  at: start,
  secret: { name: secret.name.replace(/(?:\.part)?$/, ".part") },
});

function without(part: Hidden, cut: Omit<Hidden, "secret">): readonly Hidden[] {
  if (endOf(cut) <= part.at || cut.at >= endOf(part)) return [part];
  const before = cut.at > part.at ? [shorten(part, part.at, cut.at)] : [];
  return endOf(cut) < endOf(part) ? [...before, shorten(part, endOf(cut), endOf(part))] : before;
}

function replace(c: Conversion, whole: string, parts: readonly Hidden[], escape = withSecrets): string {
  let done = "";
  let end = 0;
  for (const part of parts.toSorted((a, b) => a.at - b.at)) {
    if (part.text === "") continue;
    // A $ before a reference would escape it, so it goes into the secret.
    const plain = whole.slice(end, part.at).replace(/\$+$/, "");
    const start = end + plain.length;
    const { text, secret } = start === part.at ? part : shorten({ ...part, text: whole, at: 0 }, start, endOf(part));
    done = `${done}${escape(plain)}\${secrets:${register(c, secret, text)}}`;
    end = endOf(part);
  }
  return done + escape(whole.slice(end));
}

/** Returns the secret's name. Several values of one name, such as the words of one variable, are numbered. */
function register(c: Conversion, secret: WantedSecret, text: string): string {
  let { name } = secret;
  for (let number = 2; c.values.has(name) && c.values.get(name) !== text; number++) name = `${secret.name}.${number}`;
  c.secrets.set(name, { ...secret, name });
  c.values.set(name, text);
  return name;
}
