/** `aether bundle patch`: a new version of a bundle with some of its files replaced, where the spec's sources are out of reach. */
import { join, resolve } from "node:path";
import { roleVersion } from "@aether/core/internal/bundles/format/parse-index";
import type { BundleFile, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { sequenceOf } from "@aether/core/internal/bundles/format/sequence";
import { formatFault, type Fault } from "@aether/core/internal/bundles/format/shape";
import { parseJson } from "@aether/core/internal/kernel/json";
import { nearest } from "@aether/core/internal/kernel/nearest";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import { readSbom } from "./inspect.ts";
import { archiveName, bundleCache, formatSaved, inScratch, saveBundle, signerWith } from "./save.ts";
import { encodeSbom, sbomComponent, sbomComponents, sbomName } from "./sbom.ts";
import { StagedBlobs } from "./staged-blobs.ts";
import { withBundle } from "./with-bundle.ts";

export const run: Run = (call, shell) =>
  withBundle(call.arg("file"), async (source) => {
    const { index } = source;
    const { version, sequence } = nextVersion(call, index);
    const replacements = readReplacements(call, index);
    const patch = async (scratch: string) => {
      const blobs = new StagedBlobs(scratch);
      const replaced = new Map<string, BundleFile>();
      for (const [name, path] of replacements) replaced.set(name, await blobs.add(name, { path }));
      const listed = sbomComponents(parseJson(await readSbom(source))).map((one) => {
        const file = one["type"] === "file" ? replaced.get(String(one["name"]).slice(1)) : undefined;
        return file === undefined ? one : sbomComponent({ type: "file", name: `/${file.name}`, digest: file.digest });
      });
      const grownBytes = 2 * [...replaced.values()].reduce((sum, { bytes }) => sum + bytes, 0);
      const patched: RoleIndex = {
        ...index,
        version,
        sequence,
        requires: { ...index.requires, diskBytes: index.requires.diskBytes + grownBytes },
        components: index.components.map((one) =>
          one.kind === "files" ? { ...one, files: one.files.map((file) => replaced.get(file.name) ?? file) } : one,
        ),
        sbom: await blobs.add(sbomName, encodeSbom(index.role, version, listed)),
        provenance: { ...index.provenance, patchOf: source.id },
      };
      const file = join(resolve(homePath(call.text("to") ?? ".")), archiveName(index.role, version));
      return saveBundle(file, patched, signerWith(call.texts("key"), shell), {
        read: (blob) => blobs.read(blob) ?? source.readBlob(blob),
      });
    };
    const saved = await untilInterrupted(shell, () => inScratch(bundleCache(shell.env), patch), "nothing was changed");
    printResult(call, shell, saved, formatSaved(saved));
    return exit.done;
  });

/** Two bundles with one sequence would be refused by a host that has the first. */
function nextVersion(call: Invocation, index: RoleIndex): Pick<RoleIndex, "version" | "sequence"> {
  const faults: Fault[] = [];
  const version = roleVersion.read(call.text("new-version"), ["--new-version"], faults);
  if (faults[0] !== undefined) throw usage(formatFault(faults[0]), "for example 1.2.1");
  if (version === index.version) throw usage(`the bundle is ${version} already`, "a patch is a new version");
  const followsVersion = sequenceOf(index.version) === index.sequence;
  const sequence = call.integer("sequence") ?? (followsVersion ? sequenceOf(version) : undefined) ?? index.sequence + 1;
  if (sequence > index.sequence) return { version, sequence };
  throw usage(
    `${version} would have the sequence ${sequence}, and hosts need more than ${index.sequence}`,
    "name a later version",
  );
}

/** From the name of a file of the component `files` to a file of this computer. */
function readReplacements(call: Invocation, { components }: RoleIndex): ReadonlyMap<string, string> {
  const paths = components.flatMap(({ kind, files }) => (kind === "files" ? files.map(({ name }) => `/${name}`) : []));
  const replacements = new Map<string, string>();
  for (const given of call.texts("replace")) {
    const [, path = "", local = ""] = /^([^=]+)=(.+)$/.exec(given) ?? [];
    if (path === "") throw usage(`--replace ${printable(given)} is not PATH=FILE`, "for example --replace /etc/motd=./motd");
    if (!paths.includes(path)) {
      const meant = paths.find((one) => one.endsWith(`/${path}`)) ?? nearest(path.slice(0, 200), paths);
      const hint =
        meant === undefined
          ? "only files of the component files are replaced; see: aether bundle inspect FILE -o wide"
          : `did you mean ${printable(meant)}?`;
      throw new Failure(exit.notFound, `the bundle has no file ${printable(path)}`, hint);
    }
    if (replacements.has(path.slice(1))) throw usage(`${printable(path)} is replaced twice`, "name it once");
    replacements.set(path.slice(1), homePath(local));
  }
  return replacements;
}
