/** Passwords become secrets, because blueprints are committed and viewers read specs. One variable is one secret, wherever it is used. */
import { findPassword } from "@aether/core/internal/workloads/spec/passwords";
import { child, scalarText, type Node, type Place } from "../read/tree.ts";
import type { VariableUse } from "../read/variable-uses.ts";
import { secretName, withSecrets, type Conversion, type WantedSecret } from "./conversion.ts";

/** A part of a text that a secret replaces. */
interface Password {
  readonly text: string;
  readonly at: number;
  readonly secret: WantedSecret & { readonly about: string };
}

/** The value of a service's variable `name`, as the blueprint writes it. Undefined: it has no password. */
export function hideInVariable(
  c: Conversion,
  application: string,
  service: string,
  name: string,
  node: Node,
): string | undefined {
  const text = scalarText(node) ?? "";
  const found = findPassword(name, text);
  const written = usesIn(c, node, name);
  // A name without a value, or `.env` as the service's env file.
  const isInherited = written.length === 0 && c.project.variables[name] === text;
  const uses = isInherited ? [{ variable: name, text, at: 0 }] : written;
  const isFound = (use: VariableUse): boolean => use.at === found?.at && use.text === found.text;
  const shared = uses.filter((use) => isFound(use) || isPassword(use)).map((use) => ofVariable(c, application, use));
  if (found === undefined || uses.some(isFound)) return replace(c, node, name, shared);
  const secret =
    found.text === text
      ? { name: secretName(application, `${service}.${name}`), about: `the value of ${name} in ${service}` }
      : {
          name: secretName(application, `${service}.${name}.password`),
          about: `only the password in ${name} of ${service}, not the whole URL`,
        };
  const apart = shared.filter(({ at, text: { length } }) => at + length <= found.at || at >= found.at + found.text.length);
  return replace(c, node, name, [...apart, { ...found, secret }]);
}

/** The same for the `content` of the config `name`. */
export function hideInConfig(c: Conversion, application: string, name: string, content: Node): string | undefined {
  const shared = usesIn(c, content)
    .filter(isPassword)
    .map((use) => ofVariable(c, application, use));
  return replace(c, content, `the config ${name}`, shared);
}

/** An included project may give the same name another value. */
const usesIn = ({ project }: Conversion, node: Node, name?: string): readonly VariableUse[] =>
  project.uses.in(node, name).filter(({ variable, text }) => project.variables[variable] === text);

const isPassword = ({ variable, text }: VariableUse): boolean => findPassword(variable, text)?.text === text;

function ofVariable(c: Conversion, application: string, { variable, text, at }: VariableUse): Password {
  const isTaken = child(child(c.project.root, "secrets"), variable) !== undefined;
  const name = secretName(application, isTaken ? `${variable}.variable` : variable);
  return { text, at, secret: { name, variable, about: `the value of the variable ${variable}` } };
}

function replace(c: Conversion, node: Node, owner: string, passwords: readonly Password[]): string | undefined {
  if (passwords.length === 0) return undefined;
  const whole = scalarText(node) ?? "";
  let done = "";
  let end = 0;
  for (const { text, at, secret } of passwords.toSorted((a, b) => a.at - b.at)) {
    c.secrets.set(secret.name, secret);
    c.passwords.set(secret.name, text);
    c.note(
      "secret",
      node.place,
      `the password in ${owner} becomes the secret ${secret.name}`,
      `it holds ${secret.about}; change it with: aether secret set ${secret.name} -`,
    );
    done = `${done}${withSecrets(whole.slice(end, at))}\${secrets:${secret.name}}`;
    end = at + text.length;
  }
  return done + withSecrets(whole.slice(end));
}

/** Equal values may be chance, as with `changeme`, so they stay separate secrets. Whoever sets them is told. */
export function listSecrets({ secrets, passwords }: Conversion): readonly WantedSecret[] {
  const firstWith = new Map([...passwords].toReversed().map(([name, text]) => [text, name]));
  return [...secrets.values()].map((secret) => {
    const first = firstWith.get(passwords.get(secret.name) ?? "") ?? secret.name;
    return first === secret.name ? secret : { ...secret, about: `${secret.about}; in the project it equals ${first}` };
  });
}

const throughShell = (name: string): string =>
  `a command takes no secret: add ${name} to the service's environment, and let a shell read it: sh -c '… "$$${name}"'`;

/** The keys of a service in which a blueprint allows no secret, with the remedy. */
const withoutSecrets = Object.entries({
  command: throughShell,
  entrypoint: throughShell,
  healthcheck: throughShell,
  build: (name: string) => `a build takes no secret: move ${name} to the service's environment, or keep the blueprint out of git`,
});

function leavesOf(node: Node | undefined): readonly Node[] {
  if (node === undefined) return [];
  return node.value !== null && typeof node.value === "object" ? [...node.value.values()].flatMap(leavesOf) : [node];
}

/** Names the passwords that are still in the blueprint's `text`: `.env` is kept out of git, and a blueprint is not. */
export function noteClearPasswords(c: Conversion, text: string, originOf: (line: number) => Place): void {
  const lines = text.split("\n");
  const filled = [...c.project.services.values()].flatMap((service) =>
    withoutSecrets.flatMap(([key, remedy]) =>
      leavesOf(child(service, key)).flatMap((node) => (c.project.uses.hasLine(node.place) ? { node, remedy } : [])),
    ),
  );
  const secretVariables = new Set([...c.secrets.values()].map(({ variable }) => variable));
  for (const [name, value = ""] of Object.entries(c.project.variables)) {
    if (value.length < 4 || (findPassword(name, value) === undefined && !secretVariables.has(name))) continue;
    const at = lines.findIndex((line) => line.includes(JSON.stringify(value).slice(1, -1)));
    if (at < 0) continue;
    const own = filled.filter(({ node }) => scalarText(node)?.includes(value));
    const tell = ({ key }: Place) =>
      `${key || "the project"} has the value of ${name} in clear, in the blueprint and for viewers`;
    for (const { node, remedy } of own) c.note("changed", node.place, tell(node.place), remedy(name));
    if (own.length === 0) c.note("changed", originOf(at + 1), tell(originOf(at + 1)), "keep that out of git, or use a secret");
  }
}
