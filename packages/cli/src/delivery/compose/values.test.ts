/** What comes from `.env`, an env file or the shell is a secret, and a container gets it as Compose would give it. */
import { join } from "node:path";
import type { Choices } from "@aether/core/internal/delivery/blueprint/parse";
import { EnvFiles } from "@aether/core/internal/workloads/file/env-file";
import { formatVariable } from "@aether/core/internal/workloads/file/env-lines";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { fileWithSecrets, withSecrets } from "@aether/node/internal/agent/workloads/resources/secrets";
import { nameApplication } from "@aether/node/internal/delivery/compose/application-names";
import { readHeading } from "@aether/node/internal/delivery/compose/read/project";
import { usualNetwork } from "@aether/node/internal/delivery/compose/for-cluster";
import { findOtherVariables, listProjectSecrets } from "@aether/node/internal/delivery/compose/project-secrets";
import { findSecretVariables } from "@aether/node/internal/delivery/compose/secret-variables";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { thisComputer } from "./computer.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

interface Options {
  readonly files?: Readonly<Record<string, string>>;
  readonly shell?: Readonly<Record<string, string>>;
  readonly choices?: Choices;
  readonly level?: number;
}

/** `keys` are those of the service web, and `more` stands at the top of the file. */
function convert(keys: string, variables: string, more = "", { files, shell = {}, choices, level = 9 }: Options = {}) {
  const compose = `services:\n  web:\n${keys.replaceAll(/^/gm, "    ")}\n${more}`;
  const call = { args: { file: projectWith({ "compose.yaml": compose, ".env": variables, ...files }) }, texts: () => [] };
  const network = { ...usualNetwork, supports: (name: string) => level === 9 || !/projectValues|commandSecrets/.test(name) };
  const imported = importProject(call as unknown as Invocation, shell, choices, undefined, undefined, network);
  const secrets = listProjectSecrets(imported);
  const stored = new Map(secrets.map(({ name, source }) => [name, source.kind === "text" ? source.text : ""]));
  const read = (path: string) => Buffer.from(stored.get(path) ?? "MISSING");
  const spec = toSpec(imported.blueprint.services[0]!.workload.file, {});
  const { template } = spec;
  const fill = (text: string) => withSecrets(text, null, read);
  const environment = Object.fromEntries(Object.entries(template.environment).map(([name, text]) => [name, fill(text)]));
  const contents = template.files.map(({ content }) => fileWithSecrets(content, null, read).toString());
  return { ...imported, secrets, spec, template, fill, environment, contents };
}

it("no value of .env, an env file or the shell is in the blueprint, whatever its name and place", () => {
  const { text, template, fill, environment, contents } = convert(
    `image: web
command: serve --login "$A" --more=\${B}
healthcheck: { test: "ping -a $C" }
env_file: web.env
environment: [D, "DSN=Host=db;Password=$E", SHELLS]
configs: [written, named]
x-aether: { stop: { before: "leave $H" }, environment: { OWN: $I } }`,
    "ABCDEFGHI".replaceAll(/./g, "$&=marked-$&\n"),
    "configs: { written: { content: key $F }, named: { environment: G } }",
    { files: { "web.env": "J=marked-J" }, shell: { SHELLS: "marked-K" } },
  );
  expect(text).not.toContain("marked");
  expect(template.container?.args?.map(fill)).toEqual(["serve", "--login", "marked-A", "--more=marked-B"]);
  expect([template.readiness?.command, template.stop.before].map((words) => fill(words?.[2] ?? ""))).toEqual([
    "ping -a marked-C",
    "leave marked-H",
  ]);
  expect(environment).toEqual({
    D: "marked-D",
    DSN: "Host=db;Password=marked-E",
    J: "marked-J",
    SHELLS: "marked-K",
    OWN: "marked-I",
  });
  expect(contents).toEqual(["key marked-F", "marked-G"]);
});

it("what shapes the deployment stays readable, and the converter still finds the services that a value names", () => {
  const imported = convert(
    'image: web:$TAG\nports: ["$PORT:80"]\nenvironment: [TAG, PORT, URL, "PLAIN=as written", "LEVEL=${LEVEL:-info}"]',
    "TAG=1.2\nPORT=8081\nURL=http://api:9000\nUNUSED=mine",
    "  api: { image: api }",
  );
  expect(imported.text).toMatch(/web:1\.2.*uses = \[ "api" \].*8081.*9000/s);
  expect(imported.template.environment).toMatchObject({ TAG: "${secrets:shop/TAG}", PLAIN: "as written", LEVEL: "info" });
  expect(findOtherVariables(imported)?.source).toEqual({ kind: "text", text: "\n" });
});

it("the variables that no secret holds whole are kept for aether secret env, and those that nothing names are not", () => {
  const imported = convert(
    "image: web:$TAG\ncommand: serve $FLAGS\nenvironment: [EMPTY]",
    "TAG=1\nFLAGS=-a '-b c'\nEMPTY=\nUNUSED=x",
  );
  expect(imported.template.container?.args?.map(imported.fill)).toEqual(["serve", "-a", "-b c"]);
  expect(imported.text).not.toContain("-b c");
  expect(findOtherVariables(imported)?.source).toEqual({ kind: "text", text: `TAG="1"\nFLAGS="-a '-b c'"\nEMPTY=""\n` });
});

const odd = ["", " ", "two\nlines", "ends\n", "ends\r\n", "\n", `q"u'o\\te$ \${HOME} $$ # no comment`, "Grüße"];

it.each(odd)("the value %j reaches a variable and a config as it is, and a printed .env gives it back", (value) => {
  const line = formatVariable("A", value);
  const reader = new EnvFiles({}, "compose");
  reader.read(line);
  expect(reader.plainVariables).toEqual({ A: value });
  const { environment, contents } = convert(
    'image: web\nenvironment: [A, "B=$$$A."]\nconfigs: [whole]',
    line,
    "configs: { whole: { content: $A } }",
  );
  expect([environment, contents]).toEqual([{ A: value, B: `$${value}.` }, [value]]);
});

it("a value around a reference to a secret is sealed, and the reference is left for the node", () => {
  const { template } = convert("image: web\nenvironment: [URL]", "URL='pg://me:${secrets:db}@host'");
  expect(template.environment["URL"]).toBe("${secrets:shop/URL.part}${secrets:db}${secrets:shop/URL.part.2}");
});

it("an env file may have 300 variables", () => {
  const files = { "web.env": Array.from({ length: 300 }, (_, at) => `V${at}=value ${at}\n`).join("") };
  expect(convert("image: web\nenv_file: web.env", "", "", { files }).environment).toMatchObject({
    V0: "value 0",
    V299: "value 299",
  });
});

it("a stage with a name of its own, and a copy, do not change production's values", () => {
  const stages = "x-aether: { stages: { test: { name: shop-test } } }";
  const nameWith = (choices: Choices) => convert("image: web\nenvironment: [A]", "A=1", stages, { choices }).secrets[0];
  expect(nameWith({ stage: "test" })).toMatchObject({ name: "shop-test/A", goesWithRelease: true });
  expect(nameWith({ name: "pr-7" })).toMatchObject({ name: "pr-7/A", goesWithRelease: true });
});

it("a database's first password does not go back with a release", () => {
  const { secrets } = convert("image: postgres\nenvironment: [POSTGRES_PASSWORD=$P, TZ]", "P=hush\nTZ=UTC");
  expect(secrets.map(({ name, goesWithRelease }) => [name, goesWithRelease])).toEqual([
    ["shop/P", false],
    ["shop/TZ", true],
  ]);
});

it("a cluster below level 9 gets only the passwords as secrets", () => {
  const { template } = convert("image: web\ncommand: serve $A\nenvironment: [A, DB_PASS]", "A=one\nDB_PASS=hush", "", {
    level: 8,
  });
  expect(template).toMatchObject({
    container: { args: ["serve", "one"] },
    environment: { A: "one", DB_PASS: "${secrets:shop/DB_PASS}" },
  });
});

it("a setting that leaves .env ends, unless the whole file is elsewhere; a password and a value that was set by hand stay", () => {
  const secret = (name: string, isOfProject = true, isUsed = true) => ({ name: `shop/${name}`, isOfProject, isUsed });
  const ofCluster = [secret("LEVEL"), secret("DB_PASS"), secret("BY_HAND", false), secret("FORMER", true, false)];
  const standingIn = (hasEnvFile: boolean, more: typeof ofCluster) => {
    const heading = { name: "shop", readOverride: () => undefined, tenant: undefined, variables: {}, hasEnvFile };
    const names = { ofSops: [], ofCluster: [...ofCluster, ...more] };
    return Object.keys(findSecretVariables(heading, names, { asWritten: "shop", name: "shop" }).variables);
  };
  const file = [secret(".env", true, false)];
  expect(standingIn(true, file)).toEqual(["DB_PASS", "BY_HAND"]);
  expect(standingIn(false, file)).toEqual(["DB_PASS", "BY_HAND", "LEVEL"]);
  expect(standingIn(false, [...file, secret("sealed/web-01234567")])).toEqual(["DB_PASS", "BY_HAND", "LEVEL"]);
  // The project has never had a .env, so LEVEL was the shell's.
  expect(standingIn(false, [])).toEqual(["DB_PASS", "BY_HAND"]);
});

it("without .env a stage keeps its own values, and gets none of production's but the shared passwords", () => {
  const text = "name: shop\nservices: {web: {image: web}}\nx-aether: {stages: {test: {name: shop-test}}}";
  const files = [join(projectWith({ "compose.yaml": text }), "compose.yaml")];
  const heading = readHeading({ files, envFiles: [], profiles: [] }, thisComputer({}));
  const stored = ["shop/.env", "shop/DB_URL", "shop/MAIL_HOST", "shop/DB_PASS", "shop-test/.env", "shop-test/DB_URL"];
  const ofCluster = stored.map((name) => ({ name, isOfProject: true, isUsed: true }));
  expect(findSecretVariables(heading, { ofSops: [], ofCluster }, nameApplication(heading, { stage: "test" })).variables).toEqual({
    DB_PASS: "${secrets:shop/DB_PASS}",
    DB_URL: "${secrets:shop-test/DB_URL}",
  });
});
