/** Aether OnRamp's playbooks, adapted to a host without internet. */
import { readFile } from "node:fs/promises";
import { parseAllDocuments, parseDocument } from "yaml";
import { chartsFolder } from "@aether/core/internal/bundles/components/charts";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { isRecord } from "@aether/core/internal/kernel/json";
import { usage } from "../../base/terminal/failure.ts";
import type { GatherContext } from "./gatherer.ts";
import { fetchGitTree } from "./git-tree.ts";
import type { Tree } from "./tree.ts";

const coreCharts = "sdcore-helm-charts";

/** The spec's patches come last, so they win. */
export async function fetchOnramp(
  spec: RoleSpec,
  onramp: NonNullable<RoleSpec["onramp"]>,
  context: GatherContext,
): Promise<Tree> {
  const { commit, tree } = await fetchGitTree(onramp, context);
  for (const [path, file] of tree)
    if (/^vars\/main(?:-[^/]+)?\.yml$/.test(path)) tree.set(path, { ...file, bytes: withOfflineValues(path, file.bytes, spec) });
  for (const { target, source, content = "", file_mode: mode } of onramp.patches) {
    const file = tree.get(target);
    if (file === undefined)
      throw usage(`onramp.patches: ${onramp.repo} has no file ${target}`, "a patch replaces a file: correct its target");
    tree.set(target, {
      bytes: source === undefined ? Buffer.from(content) : await readFile(context.locate(source)),
      mode: mode ?? file.mode,
    });
  }
  const named = { apt: spec.debs.map(({ name }) => name), pip: spec.wheelhouse?.requirements ?? [] };
  for (const [module, section] of [
    ["apt", "debs"],
    ["pip", "wheelhouse"],
  ] as const) {
    const lacking = listInstalled(tree, module).filter((name) => !named[module].includes(name));
    if (lacking.length > 0)
      context.warn(`OnRamp's playbooks may install ${lacking.join(", ")}; name those that you need under ${section}`);
  }
  context.addToSbom({ type: "application", name: "aether-onramp", version: commit });
  return tree;
}

function withOfflineValues(path: string, bytes: Buffer, { helm, helm_charts: charts }: RoleSpec): Buffer {
  const document = parseDocument(bytes.toString(), { uniqueKeys: false });
  const values: readonly (readonly [key: string, value: unknown])[] = [
    ["airgapped.enabled", true],
    ...(helm === undefined ? [] : [["k8s.helm.version", helm.version] as const]),
    ...(charts.some(({ name }) => name === coreCharts)
      ? ([
          ["core.helm.local_charts", true],
          ["core.helm.chart_ref", `${chartsFolder}/${coreCharts}/${coreCharts}`],
        ] as const)
      : []),
  ];
  try {
    for (const [key, value] of values) document.setIn(key.split("."), value);
    return Buffer.from(document.toString({ lineWidth: 0 }));
  } catch {
    throw usage(`OnRamp's ${path} is not the YAML that is expected`, "name another ref of OnRamp");
  }
}

/**
 * What the tasks of one Ansible module install by a literal name. They are only told, not added: each task has conditions, such as the
 * host's group and release, and the packages of all tasks together conflict.
 */
function listInstalled(tree: Tree, module: "apt" | "pip"): readonly string[] {
  const namesIn = (value: unknown): readonly unknown[] => {
    if (Array.isArray(value)) return value.flatMap(namesIn);
    if (!isRecord(value)) return [];
    const task = value[module] ?? value[`ansible.builtin.${module}`];
    if (!isRecord(task)) return Object.values(value).flatMap(namesIn);
    return task["state"] === "absent" ? [] : [task["name"] ?? task["pkg"]].flat();
  };
  const found = [...tree].flatMap(([path, { bytes }]) =>
    /\.ya?ml$/.test(path) && bytes.includes(`${module}:`)
      ? parseAllDocuments(bytes.toString(), { schema: "failsafe" }).flatMap((one) =>
          one.errors.length > 0 ? [] : namesIn(one.toJS()),
        )
      : [],
  );
  return [
    ...new Set(found.filter((name): name is string => typeof name === "string" && /^\w[\w.+=<>-]*$/.test(name))),
  ].toSorted();
}
