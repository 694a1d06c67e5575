/**
 * Finds the images that charts name. It reads values and not rendered templates, because a chart renders only the parts that its default
 * values switch on, and a host without internet needs the others too.
 */
import { posix } from "node:path";
import { parseDocument } from "yaml";
import { isRecord } from "@aether/core/internal/kernel/json";
import { parseReference } from "../../workloads/registry/reference.ts";
import { readTarball, subtree, type Tree } from "./tree.ts";

type Values = Readonly<Record<string, unknown>>;

/** All scalars are texts, so that the tag 1.10 stays 1.10. A file that is no YAML mapping counts as empty. */
export function readValues(tree: Tree, path: string): Values {
  const document = parseDocument(tree.get(path)?.bytes.toString() ?? "", { schema: "failsafe", merge: true, uniqueKeys: false });
  const value: unknown = document.errors.length === 0 ? document.toJS() : undefined;
  return isRecord(value) ? value : {};
}

/** The charts of a tree that are not inside another chart's `charts` folder. */
export function listCharts(tree: Tree): readonly string[] {
  const folders = [...tree.keys()].filter((path) => posix.basename(path) === "Chart.yaml").map((path) => posix.dirname(path));
  return folders.filter((folder) => !folders.some((outer) => folder.startsWith(`${posix.join(outer, "charts")}/`)));
}

export const dependenciesIn = ({ dependencies }: Values): readonly Values[] =>
  Array.isArray(dependencies) ? dependencies.filter(isRecord) : [];

/** `warn` is told of each image that has no tag: "latest" would be another image with every build. */
export async function findChartImages(tree: Tree, warn: (text: string) => void): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const folder of listCharts(tree))
    for (const name of new Set(await imagesOfChart(subtree(tree, folder), {})))
      if (!/^[\w][\w.:/@-]*$/.test(name)) continue;
      else if (!isImageName(name)) warn(`${folder}: ${name} is not the name of an image, and is left out`);
      else if (/[:@][^/]+$/.test(name)) found.add(name);
      else warn(`${folder}: the image ${name} has no tag and is left out; name it under images.extra`);
  return [...found];
}

/** Values also hold placeholders, such as REGISTRY/NAME:TAG. */
function isImageName(name: string): boolean {
  try {
    parseReference(name);
    return true;
  } catch {
    return false;
  }
}

/** As Helm does, a parent's values under a subchart's name replace the subchart's own. */
async function imagesOfChart(chart: Tree, overrides: Values): Promise<readonly string[]> {
  const about = readValues(chart, "Chart.yaml");
  const values = merge(readValues(chart, "values.yaml"), overrides);
  const names: string[] = [];
  const ofSubcharts = new Set<string>();
  for (const [path, { bytes }] of chart) {
    if (/^templates\/(?!tests\/)/.test(path))
      for (const [, name = ""] of bytes.toString().matchAll(/^[ -]*image: *["']?([\w.:/@-]+)["']? *$/gm)) names.push(name);
    if (!/^charts\/[^/]+(?:\.tgz|\/Chart\.yaml)$/.test(path)) continue;
    const packed = path.endsWith(".tgz") ? await readTarball(bytes, path) : undefined;
    const subchart = packed ? subtree(packed, listCharts(packed)[0] ?? ".") : subtree(chart, posix.dirname(path));
    const name = trimScalar(readValues(subchart, "Chart.yaml")["name"]);
    const aliases = dependenciesIn(about).flatMap((one) => (one["name"] === name ? trimScalar(one["alias"]) || name : []));
    for (const key of aliases.length === 0 ? [name] : aliases) {
      ofSubcharts.add(key);
      names.push(...(await imagesOfChart(subchart, isRecord(values[key]) ? values[key] : {})));
    }
  }
  const own = Object.fromEntries(Object.entries(values).filter(([key]) => !ofSubcharts.has(key)));
  return [...names, ...imagesIn(own, trimScalar(about["appVersion"]))];
}

const trimScalar = (value: unknown): string => (typeof value === "string" && !["null", "~"].includes(value) ? value.trim() : "");

const merge = (under: Values, over: Values): Values =>
  Object.fromEntries(
    Object.entries({ ...under, ...over }).map(([key, value]) => [
      key,
      isRecord(value) && isRecord(under[key]) ? merge(under[key], value) : value,
    ]),
  );

function imagesIn(value: unknown, appVersion: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((one) => imagesIn(one, appVersion));
  if (!isRecord(value)) return [];
  return Object.entries(value).flatMap(([key, one]) => [
    ...(/^images?$|Image$/.test(key) ? imagesNamedBy(one, appVersion) : []),
    ...imagesIn(one, appVersion),
  ]);
}

/** A text; `{ registry, repository, tag, digest }`; or SD-Core's `{ repository: PREFIX, tags: { part: NAME:TAG } }`. */
function imagesNamedBy(value: unknown, appVersion: string): readonly string[] {
  if (!isRecord(value)) return /^(?:true|false|)$/.test(trimScalar(value)) ? [] : [trimScalar(value)];
  const registry = trimScalar(value["registry"]);
  const repository = trimScalar(value["repository"]);
  const tag = trimScalar(value["tag"]);
  const digest = trimScalar(value["digest"]);
  const hasHost = (name: string): boolean => /^[^/]*[.:][^/]*\//.test(name);
  if (isRecord(value["tags"]))
    return Object.values(value["tags"]).flatMap((one) =>
      trimScalar(one) === "" ? [] : (hasHost(trimScalar(one)) ? "" : repository) + trimScalar(one),
    );
  if (repository === "" || repository.endsWith("/")) return [];
  const name = registry === "" || hasHost(repository) ? repository : `${registry}/${repository}`;
  // The charts that `helm create` makes take the chart's appVersion for an empty tag.
  const version = /:[^/]+$/.test(name) ? "" : tag || (digest === "" ? appVersion : "");
  return [`${name}${version && `:${version}`}${digest && `@${digest}`}`];
}
