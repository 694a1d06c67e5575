/** The compiled modules of a release, as they are found in an installation. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";

export interface Platform {
  readonly platform: string;
  readonly arch: string;
}

/** Modules that the bundle leaves to node (scripts/build/build.ts, `external`), of those that the daemon uses. */
const native = ["classic-level", "msgpackr-extract"];
/** Taken along where they are installed: the daemon can do without. */
const nativeOptional = ["node-pty"];
const modulesMax = 1_000;
const depthMax = 16;

export interface ModuleFile {
  readonly name: string;
  readonly from: string;
  readonly executable: boolean;
}

/** The compiled modules and all that they need, below `node_modules/`, as they are found from a folder. */
export const moduleFiles = (from: string, platform: Platform): readonly ModuleFile[] =>
  placeModules(from).flatMap(({ folder, place }) =>
    filesBelow(folder, platform, 0).map((file) => ({
      name: `${place}${relative(folder, file)}`,
      from: file,
      executable: false,
    })),
  );

interface Module {
  readonly name: string;
  /** Where it is installed. */
  readonly folder: string;
}

interface Placed {
  readonly folder: string;
  /** Where it is to be: `node_modules/leaf/`. */
  readonly place: string;
}

/**
 * Lays out the release's `node_modules`. npm spreads modules over several folders, by whether it installs for a checkout, a project or
 * everybody. Here they stand side by side. A module stands below the one that needs it only if it was installed there, or if another
 * version has taken its name.
 */
function placeModules(from: string): readonly Placed[] {
  // The installed folder of each place.
  const placed = new Map<string, string>();
  // Returns nothing if `by` already finds this very module from its place.
  const put = (needed: Module, by: Placed): readonly Placed[] => {
    const seen = seenFrom(by.place, needed.name, placed);
    if (seen === needed.folder) return [];
    const isNested = by.place !== "" && needed.folder.startsWith(by.folder + sep);
    const place = `${isNested || seen !== undefined ? by.place : ""}node_modules/${needed.name}/`;
    placed.set(place, needed.folder);
    return [{ folder: needed.folder, place }];
  };
  const top: Placed = { folder: from, place: "" };
  const names = [...native, ...nativeOptional.filter((name) => findModule(from, name) !== null)];
  const queue = names.flatMap((name) => put({ name, folder: requireModule(from, name) }, top));
  // Breadth first: the loop also visits what it appends. All that one module needs is placed before what those need, so no module that is
  // placed later hides one that another has already found.
  for (const next of queue) {
    if (queue.length > modulesMax) throw new Error(`more than ${modulesMax} modules are needed`);
    queue.push(...neededBy(next.folder).flatMap((needed) => put(needed, next)));
  }
  return queue;
}

/** The installed folder of the module that Node would find under this name from that place, looking in each enclosing `node_modules`. */
function seenFrom(place: string, name: string, placed: ReadonlyMap<string, string>): string | undefined {
  const found = placed.get(`${place}node_modules/${name}/`);
  return found !== undefined || place === "" ? found : seenFrom(place.slice(0, place.lastIndexOf("node_modules/")), name, placed);
}

function neededBy(folder: string): readonly Module[] {
  const { dependencies = {}, optionalDependencies = {} } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as {
    readonly dependencies?: object;
    readonly optionalDependencies?: object;
  };
  const needed = Object.keys(dependencies).filter((name) => !(name in optionalDependencies));
  return [
    ...needed.map((name) => ({ name, folder: requireModule(folder, name) })),
    // Those for other platforms are not installed here.
    ...Object.keys(optionalDependencies).flatMap((name) => {
      const found = findModule(folder, name);
      return found === null ? [] : [{ name, folder: found }];
    }),
  ];
}

function requireModule(from: string, name: string): string {
  const folder = findModule(from, name);
  if (folder === null) throw new Error(`the module ${name} is not installed, as seen from ${from}`);
  return folder;
}

function findModule(from: string, name: string): string | null {
  for (let folder = from; ; folder = dirname(folder)) {
    const found = join(folder, "node_modules", name);
    if (existsSync(join(found, "package.json"))) return realpathSync(found);
    if (folder === dirname(folder)) return null;
  }
}

const leftOut = new Set(["node_modules", "deps", "src", "test", "tests", "bin", "benchmark", ".github"]);

/** What runs of a module, and its licence: no sources, no texts, nothing compiled for other platforms. */
function filesBelow(folder: string, p: Platform, depth: number): readonly string[] {
  if (depth > depthMax) throw new Error(`${folder} is ${depthMax} folders deep`);
  return readdirSync(folder).flatMap((name) => {
    const path = join(folder, name);
    if (statSync(path).isDirectory()) {
      const isOtherPlatform = folder.endsWith("prebuilds") && name !== `${p.platform}-${p.arch}`;
      return leftOut.has(name) || isOtherPlatform ? [] : filesBelow(path, p, depth + 1);
    }
    // Node's own builds need glibc.
    if (name.endsWith(".node")) return name.includes("musl") ? [] : [path];
    return /\.(?:js|cjs|mjs|json)$|^LICEN[CS]E/.test(name) ? [path] : [];
  });
}
