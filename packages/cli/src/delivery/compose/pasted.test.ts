/** Files as people have them: from a web page, from Windows, and with the rarer forms of env files and signals. */
import { describe, expect, it } from "vitest";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function importing(compose: string, files: Readonly<Record<string, string>> = {}) {
  const call = { args: { file: projectWith({ "compose.yaml": compose, ...files }) }, texts: () => [] } as unknown as Invocation;
  const { blueprint, notes, text, values } = importProject(call, {});
  const spec = toSpec(blueprint.services[0]!.workload.file, {});
  const fill = (value: string) => value.replaceAll(/\$\{secrets:(.+?)\}/g, (_, name: string) => values.get(name) ?? "");
  const variables = Object.fromEntries(Object.entries(spec.template.environment).map(([name, value]) => [name, fill(value)]));
  return {
    spec,
    text,
    variables,
    template: spec.template,
    told: notes.map(({ line, message }) => `${line}: ${message}`).join("\n"),
  };
}
/** The keys begin on line 4. */
const web = (keys: string): string => `services:\n  web:\n    image: web\n${keys.replaceAll(/^/gm, "    ")}\n`;

describe("a pasted file", () => {
  it.each([
    [web("user: a").replaceAll(" ", "\u00A0"), /:[12]: .*no-break/],
    [web("user: a").replaceAll("  ", "\u00A0 "), /:2: .*no-break/],
    [web("user:\u00A0a"), /:4: .*no-break/],
    [web("ports:\n  -\u00A080:80"), /:5: .*no-break/],
    [web("\u200Buser: a"), /:4: .*invisible/],
    [web("ports:\n  - “8080:80”"), /:5: .*typographic quotes/],
    [web("environment:\n  - “A=b”"), /:5: .*typographic quotes/],
    [web("ports:\n  – 8080:80"), /:5: .*dash/],
    [web("user: a").replaceAll("  ", "\t"), /:2: .*indented with a tab/],
    [`Save this:\n\`\`\`yaml\n${web("")}\`\`\``, /:2: .*Markdown/],
    ['<!DOCTYPE html>\n<html lang="en">\n<style>a: {b: c}: d</style>', /:1: .*web page/],
    ["kind: Service\napiVersion: v1\n---\napiVersion: apps/v1", /manifest of Kubernetes/],
  ])("has its cause named: %j", (text, cause) => {
    expect(() => importing(text)).toThrow(cause);
  });

  it("keeps typographic quotes in a variable, as Compose does, and says so", () => {
    const { variables, told } = importing(web("environment:\n  A: “b”\n  TITLE: Ann’s “shop”\nenv_file: .env"), {
      ".env": "C=“d”",
    });
    expect(variables).toEqual({ A: "“b”", TITLE: "Ann’s “shop”", C: "“d”" });
    expect(told.match(/.*typographic/g)).toEqual(["1: C has typographic", "5: this line has typographic"]);
  });

  it("may have several documents, which are laid over each other", () => {
    expect(importing(`---\n${web("user: a")}---\nservices: { web: { user: b } }\n---\n`).template.user).toBe("b");
  });
});

describe("an env file", () => {
  const withFile = (text: string, entry = "web.env") =>
    importing(web(`env_file: [${entry}]`), { "web.env": text, ".env": "A=1" });

  it("has names with dots and hyphens", () => {
    const { variables, text } = withFile("discovery.type=single-node\nmy-name=x");
    expect(variables).toEqual({ "discovery.type": "single-node", "my-name": "x" });
    expect(text).not.toContain("single-node");
  });

  it("in the raw format keeps quotes and $, and its passwords stay out of the blueprint", () => {
    const { variables, text } = withFile('B="$A" # c\nTOKEN=hu$h', "{ path: web.env, format: raw }");
    expect(variables).toEqual({ B: '"$A" # c', TOKEN: "hu$h" });
    expect(text).not.toContain("hu$h");
  });

  it("may require a variable of .env", () => {
    expect(withFile("B=${A:?}").variables).toEqual({ B: "1" });
  });

  it("may name the Compose files", () => {
    expect(importing("", { ".env": "COMPOSE_FILE=other.yaml", "other.yaml": web("user: a") }).template.user).toBe("a");
  });
});

it.each([
  ["15", "SIGTERM"],
  ["quit", "SIGQUIT"],
  ["SIGRTMIN+3", "SIGRTMIN+3"],
  ["37", "SIGRTMIN+3"],
  ["SIGPWR", "SIGPWR"],
])("the stop signal %s is %s", (written, signal) => {
  const { spec } = importing(web(`stop_signal: ${written}`));
  expect(spec.template.stop.signal).toBe(signal);
});

it("a stop signal that is none is refused at its line", () => {
  expect(() => importing(web("stop_signal: 99"))).toThrow(":4: services.web.stop_signal is no signal");
});
