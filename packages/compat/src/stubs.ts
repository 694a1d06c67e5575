/** Writes a stub for each module that a release exported, with exactly the released names: see ../README.md. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

type Table = Readonly<Record<string, string>>;

const packages = join(import.meta.dirname, "../..");
const readTable = (path: string): Table => JSON.parse(readFileSync(join(packages, path), "utf8"));

/** "core/volume/state" is the file core/src/storage/volume/state.ts, and its stub core/.compat/volume/state.ts. */
const fileIn = (folder: string, module: string): string => join(packages, `${module.replace("/", `/${folder}/`)}.ts`);

/** Lets a program that imports any stub pass names to a `World`. Our tsconfig.json maps the module away, so our code cannot. */
const plainNames = 'import type {} from "@aether/core/plain-names";\n';

const releasedTypeMembers = `import type {} from "../../compat/src/core/kernel/controller.ts";
declare module "../src/kernel/world.ts" {
  interface PlainNames {
    allowed: true;
  }
}
`;

const releasedNounsWithController = [
  "core/agent-token/agent-token#agentToken",
  "core/agent/agent#agent",
  "core/alert/nouns#alert",
  "core/application/nouns#appService",
  "core/artifact/artifact#artifact",
  "core/certificate/certificate#certificate",
  "core/dashboard/dashboard#dashboard",
  "core/entrance/entrance#entrance",
  "core/generation/generation#generation",
  "core/image-token/image-token#imageToken",
  "core/login/login#login",
  "core/machine-power/nouns#power",
  "core/machine/machine#machine",
  "core/reboot/nouns#reboot",
  "core/rotation/rotation#rotation",
  "core/routing/routing#routing",
  "core/scheduler/nouns#volume",
  "core/secret-version/secret-version#secretVersion",
];

/** The function of watches.ts through which the export goes, if it is or has a controller. */
function findWatchesAdapter(module: string, name: string): string | undefined {
  if (releasedNounsWithController.includes(`${module}#${name}`)) return "withWatchingController";
  if (name === "fromPure") return "withWatches";
  return /^[a-z]\w*Controllers?$/.test(name) && name !== "startControllers" ? "withWatches" : undefined;
}

/** Where an export is now, as "MODULE#NAME": by its own line, else its module's adapter or line, else the longest moved prefix. */
function locate(moves: Table, module: string, name: string): string {
  const own = moves[`${module}#${name}`];
  if (own !== undefined) return own;
  if (existsSync(fileIn("src", `compat/${module}`))) return `compat/${module}#${name}`;
  for (let end = module.length; end > 0; end = module.lastIndexOf("/", end - 2) + 1) {
    const target = moves[module.slice(0, end)];
    if (target !== undefined) return `${target}${module.slice(end)}#${name}`;
  }
  return `${module}#${name}`;
}

export function writeStubs(): void {
  const moves = readTable("compat/moves.json");
  const values = readTable("../fixtures/releases/exports.json");
  const types = readTable("../fixtures/releases/exported-types.json");
  for (const specifier of Object.keys({ ...values, ...types })) {
    const module = specifier.replace("@aether/", "");
    const stub = fileIn(".compat", module);
    const reexport = (keyword: string, names: string | undefined): string[] =>
      (names?.split(" ") ?? []).map((name) => {
        const [target = "", current] = locate(moves, module, name).split("#");
        const from = (source: string): string => `from "${relative(dirname(stub), fileIn("src", source))}";\n`;
        const adapter = findWatchesAdapter(module, name);
        if (adapter === undefined) return `${keyword} { ${current} as ${name} } ${from(target)}`;
        return [
          `import { ${current} as ${name}Today } ${from(target)}`,
          `import { ${adapter} as ${name}Adapter } ${from("compat/watches")}`,
          `export const ${name} = ${name}Adapter(${name}Today);\n`,
        ].join("");
      });
    const text = [plainNames, ...reexport("export", values[specifier]), ...reexport("export type", types[specifier])].join("");
    writeStub(stub, text);
  }
  writeStub(fileIn(".compat", "core/plain-names"), releasedTypeMembers);
}

/** Unchanged stubs keep their times, so that caches hold and a program that loads them meanwhile never reads half of one. */
function writeStub(path: string, text: string): void {
  if (existsSync(path) && readFileSync(path, "utf8") === text) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

if (process.argv[1] === import.meta.filename) writeStubs();
