import { stringify } from "smol-toml";
import { expect, it } from "vitest";
import { specFeatureLevel } from "../spec/feature-uses.ts";
import { rootKeys } from "../spec/keys/table.ts";
import { requiredCapabilities } from "../spec/required-capabilities.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import { parseWorkloadFile } from "./parse.ts";
import { toSpec } from "./to-spec.ts";
import { writeWorkload } from "./write.ts";

function parse(text: string) {
  const parsed = parseWorkloadFile(text, { env: {}, isFile: () => true, readText: () => "" }, "web");
  if ("errors" in parsed) throw new Error(parsed.errors.map(({ message }) => message).join("\n"));
  return toSpec(parsed.ok.file, {});
}

const volume = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]';

it("finds the secret in every key that the key table calls a command", () => {
  const words = ["${secrets:db}"];
  const files = Object.entries(rootKeys).flatMap(([name, key]): object[] => {
    if (!("keys" in key)) return "isCommand" in key ? [{ [name]: words }] : [];
    const commands = Object.entries(key.keys).filter(([, inner]) => "isCommand" in inner && name !== "backup");
    return commands.map(([inner]) => ({ [name]: "entriesMax" in key ? [{ [inner]: words }] : { [inner]: words } }));
  });
  expect(files.length).toBeGreaterThan(8);
  for (const file of files)
    expect(secretPathsOf(toSpec({ ...file, commandSecrets: true }, {}).template, "acme"), JSON.stringify(file)).toEqual([
      "tenants/acme/db",
    ]);
});

it("a command with a secret takes level 9, asks for the secret, and is exported as it reads back", () => {
  const spec = parse('command = "serve ${HOME} $${secrets:plain}"\nhealth.command = ["ping", "-a", "${secrets:db}"]');
  expect(specFeatureLevel(spec)).toBe(9);
  expect(requiredCapabilities(spec.template, undefined).filter((need) => need.startsWith("secret:"))).toEqual(["secret:db"]);
  expect(parse(stringify(writeWorkload(spec, { nameOf: () => "" })))).toEqual(spec);
});

it("a stored command of an earlier release names no secret, whatever its text", () => {
  const spec = parse('command = ["echo", "$${secrets:db}"]');
  expect(spec.template.command).toEqual(["echo", "${secrets:db}"]);
  expect(secretPathsOf(spec.template, null)).toEqual([]);
  expect(specFeatureLevel(spec)).toBeLessThan(9);
});

it("a backup hook takes only a secret that its instance gets", () => {
  const file = `command = ["db"]\n${volume}\nbackup.before = "dump -p\${secrets:db}"`;
  expect(() => parse(file)).toThrow("the instance does not get the secret db");
  expect(parse(`${file}\nenvironment.A = "\${secrets:db}"`).template.commandSecrets).toBe(true);
});
