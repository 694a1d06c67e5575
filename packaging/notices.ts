/** Which packages of others went into a bundle, and what their licences want to be passed on with it. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Metafile } from "esbuild";

/** The folders of the packages that something of is left in the outputs, as the metafile has them (relative to the working directory). */
export function bundledPackages(metafiles: readonly Metafile[]): readonly string[] {
  const inputs = metafiles.flatMap(({ outputs }) => Object.values(outputs).flatMap((output) => Object.entries(output.inputs)));
  const folders = inputs.flatMap(([path, { bytesInOutput }]) => {
    const folder = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(path)?.[1];
    return folder === undefined || bytesInOutput === 0 ? [] : [folder];
  });
  return [...new Set(folders)].toSorted();
}

interface Notice {
  readonly title: string;
  readonly license: string;
  readonly repository: string;
  readonly texts: readonly string[];
}

const licenceFile = /^(?:licen[cs]e|copying|notice|copyright)/i;
/** Sources of other projects lie in there: LevelDB and Snappy in classic-level, pako in noVNC. */
const carried = new Set(["deps", "vendor"]);
const depthMax = 6;

/** `folders`: of the packages. Throws for one without a licence text: it must not be passed on before somebody has looked. */
export function thirdPartyNotices(intro: string, folders: readonly string[]): string {
  const notices = folders.map(noticeOf).toSorted((a, b) => (a.title < b.title ? -1 : 1));
  const width = Math.max(...notices.map(({ title }) => title.length));
  return [
    `${intro}\n`,
    ...notices.map(({ title, license }) => `  ${title.padEnd(width)}  ${license}`),
    ...notices.map((notice) => {
      const line = "=".repeat(80);
      return `\n${line}\n${notice.title}\n${line}\n\n${formatNotice(notice, notices)}`;
    }),
    "",
  ].join("\n");
}

function noticeOf(folder: string): Notice {
  const manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as {
    readonly name: string;
    readonly version: string;
    readonly license?: string;
    readonly repository?: string | { readonly url: string };
  };
  const { name, version, license = "see its text", repository = "" } = manifest;
  return {
    title: `${name} ${version}`,
    license,
    repository: typeof repository === "string" ? repository : repository.url,
    texts: [
      // MPL 2.0, section 3.2: whoever gets the bundle must be told where the source is.
      ...(license === "MPL-2.0" ? [`Its unchanged source is the npm package ${name}@${version}.`] : []),
      ...textsIn(folder, 0),
    ],
  };
}

/** A project that publishes its compiled parts by themselves has the text in one of its packages. */
function formatNotice({ title, texts, repository }: Notice, all: readonly Notice[]): string {
  if (texts.length > 0) return texts.join("\n\n");
  const sibling = all.find((other) => other.texts.length > 0 && repository !== "" && other.repository === repository);
  if (sibling === undefined) throw new Error(`${title} has no licence text`);
  return `Of the same project as ${sibling.title}, and under the same licence.`;
}

function textsIn(folder: string, depth: number): readonly string[] {
  if (depth > depthMax) throw new Error(`${folder} is ${depthMax} folders deep`);
  return readdirSync(folder, { withFileTypes: true })
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return depth > 0 || carried.has(entry.name) ? textsIn(path, depth + 1) : [];
      return licenceFile.test(entry.name) ? [readFileSync(path, "utf8").replaceAll("\r\n", "\n").trim()] : [];
    });
}
