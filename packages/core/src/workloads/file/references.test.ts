import { describe, expect, it } from "vitest";
import { parseWorkloadFile } from "./parse.ts";
import { toSpec } from "./to-spec.ts";

function parse(text: string, files: Record<string, string> = {}) {
  const around = {
    env: { HOME: "/h", EMPTY: "" },
    isFile: () => true,
    readText: (path: string) => files[path] ?? { cause: "no" },
  };
  const parsed = parseWorkloadFile(text, around, "web");
  if ("errors" in parsed) throw new Error(parsed.errors.map(({ message, expected }) => `${message}; ${expected}`).join("\n"));
  return toSpec(parsed.ok.file, {});
}
const declared =
  '\nuses = ["db"]\nports = [{ name = "http" }]\nvolumes = [{ name = "data", path = "/d", size = "1GiB" }]\nimage = "a"';

describe("references to the instance", () => {
  it("are left for the node", () => {
    const text = "${ports:http} $${ports:http} ${PORT} ${services:db.ports.admin}";
    const spec = parse(`command = ["a", "${text}"]\nenvironment.A = "${text}"${declared}`);
    expect(spec.template).toMatchObject({
      references: true,
      command: ["a", text],
      environment: { A: text.replace("${P", "$$${P") },
    });
  });

  it.each([
    ["${ports:-80} ${services:0:3} ${volumes:1} ${port:8080} ${service:name} ${services:regex} ${instance:pipe}", declared],
    ["${instance:local} ${services:db} ${ports:i}", ""],
  ])("%s is plain text", (text, rest) => {
    const spec = parse(`command = ["a", "${text} $\${ports:http}"]\nenvironment.A = "${text}"${rest}`);
    expect(spec.template.command).toEqual(["a", `${text} \${ports:http}`]);
    expect(spec.template.environment).toEqual({ A: text.split("${").join("$${") });
    expect(spec.template.references).toBeUndefined();
  });

  it.each([
    ["${ports:htp}", "did you mean ${ports:http}?"],
    ["${ports:HTTP}", "did you mean ${ports:http}?"],
    ["${port:http}", "write ${ports:http}"],
    ["${volumes:cache}", 'add [[volumes]] with name = "cache", or write ${volumes:data}'],
    ["${services:cache.host}", 'add uses = ["cache"]'],
    ["${services:dbb.host}", "did you mean ${services:db.host}?"],
    ["${services:db.address}", "write .host, .port, .ports.NAME or .peers:<address>"],
    ["${instance:hots}", "did you mean ${instance:host}?"],
    ["${ports:http} ${instance:folder}", "only a process has a working folder"],
    ["${peers:<name>}", "add the section [peers]"],
    ["${ports:http} ${instance:address}", "add the section [peers]"],
  ])("%s is an error with a remedy", (text, remedy) => {
    expect(() => parse(`command = ["a"]\ninit.command = "${text}"${declared}`)).toThrow(remedy);
  });
});

it.each([
  ['command = ["a", "${services:db}"]', /^\$\{services:db\} .* stays as text; add uses = \["db"\]/],
  ['command = ["a", "${instance:colour}"]', /^\$\{instance:colour\} .* stays as text; write \$\{instance:host\}/],
])("warns of %j", (text, warning) => {
  const parsed = parseWorkloadFile(text, { env: {}, isFile: () => true, readText: () => "" }, "web");
  expect(parsed).toMatchObject({ ok: { warnings: [expect.stringMatching(warning)] } });
});

describe("env_file", () => {
  const read = (text: string) => parse('command = "a"\nenv_file = ".env"\nports = [{}]', { ".env": text }).template.environment;

  it("is refused if it uses a variable that is not set, whose name may be a part of a password", () => {
    expect(() => read("A=pa$hush")).toThrow(/^(?!.*hush).*A uses a variable that is not set/s);
  });

  it.each([
    ["A=b", "b"],
    ["  export A = b c  \n\n# A=d", "b c"],
    ["A: b", "b"],
    ["A=", ""],
    ["A=b${NO:-}c", "bc"],
    ["A=b # note", "b"],
    ["A=b#c=d", "b#c=d"],
    ['A="b # c" # note', "b # c"],
    [String.raw`A="b\tc\n\"d\" \\ \$E \d"`, 'b\tc\n"d" \\ $E \\d'],
    [String.raw`A='it\'s $B\t'`, "it's $B\\t"],
    [String.raw`A=b\tc`, "b\\tc"],
    ['A="b\nc"', "b\nc"],
    ["A=b\nA=${A}c$HOME$$x$", "bc/h$x$"],
    ["A=${NO:-${HOME}/x} ${EMPTY-y}${EMPTY:-z} ${HOME:+set}${NO+set}", "/h/x z set"],
    ["A=${secrets:db}:${ports:http}:${env:HOME}", "${secrets:db}:${ports:http}:/h"],
    ["A='${secrets:db}'", "$${secrets:db}"],
  ])("reads %j", (text, value) => expect(read(text)).toEqual({ A: value }));

  it("takes a name alone from the caller, if it is set there", () => expect(read("HOME\nNO")).toEqual({ HOME: "/h" }));

  it("lets a later file win, and [environment] over all", () => {
    const { template } = parse('command = "a"\nenv_file = ["a", "b"]\nenvironment.C = 3', { a: "A=1\nB=1\nC=1", b: "B=${A}2" });
    expect(template.environment).toEqual({ A: "1", B: "12", C: "3" });
  });

  it.each([
    ["A=1\nmy name=hush", ".env, line 2: this is no NAME=VALUE"],
    ['A="hush', "the quote of A does not end"],
    ["A='hush'hush", "text follows the closing quote"],
    ["A=${NO:?give it}", "A needs the variable NO; give it"],
    ["A=${hush", "malformed"],
    [`A=hush\n${"A=$A$A\n".repeat(40)}`, "more than 32768"],
  ])("refuses %j, and shows no value", (text, words) => {
    expect(() => read(text)).toThrow(words);
    expect(() => read(text)).not.toThrow("hush");
  });
});
