/** Reads `index.json`. That happens before its signature is checked, so everything in it is limited. */
import { releaseIdPattern } from "../../cluster/upgrade/release-id.ts";
import { isRecord, jsonFault, parseJson } from "../../kernel/json.ts";
import { blobOf, componentKinds, roleIndexFormat, type RoleIndex } from "./role-index.ts";
import {
  anything,
  choice,
  digest,
  list,
  optional,
  parseShape,
  record,
  refine,
  relativePath,
  scalar,
  text,
  whole,
} from "./shape.ts";

export const indexLimits = { bytes: 8 << 20, files: 20_000, fileBytes: 2 ** 40 } as const;

/** Of SSH signatures. */
export const bundleNamespace = "aether-bundle";

export const roleName = text(/^[a-z](?:[a-z0-9-]*[a-z0-9])?$/, "a name of up to 40 lower-case letters, digits and dashes", 40);
/** It becomes part of a file's name. */
export const roleVersion = text(/^[A-Za-z0-9][\w.+-]*$/, "up to 64 letters, digits and . _ + -", 64);
export const codename = text(/^[a-z]+$/, "the codename of a release, such as bookworm", 32);
export const architecture = choice("amd64", "arm64");

const blob = { digest, bytes: whole(0, indexLimits.fileBytes) };
const file = record({ name: relativePath, ...blob, zstd: optional(record(blob)) });

const fields = record({
  format: scalar(`${roleIndexFormat}`, (value) => (value === roleIndexFormat ? roleIndexFormat : undefined)),
  role: roleName,
  version: roleVersion,
  sequence: whole(1),
  requires: record({
    launcher: text(releaseIdPattern, "a version of Aether"),
    os: record({ id: choice("debian", "ubuntu"), codename }),
    architecture,
    diskBytes: whole(0),
  }),
  components: list(
    record({
      kind: choice(...componentKinds),
      settings: refine(anything, (settings, fault): object => {
        if (!isRecord(settings)) fault([], "must be an object");
        return settings ?? {};
      }),
      files: list(file, { most: indexLimits.files, unique: ({ name }) => name }),
    }),
    { most: componentKinds.length, unique: ({ kind }) => kind },
  ),
  launcher: file,
  sbom: file,
  provenance: record({ spec: digest, lock: digest, patchOf: optional(digest) }),
});

const index = refine(fields, (read, fault) => {
  const places = read.components.map(({ kind }) => componentKinds.indexOf(kind));
  if (places.some((place, at) => place < (places[at - 1] ?? 0))) fault(["components"], "must be in the order of installation");
  if (read.launcher.zstd !== undefined) fault(["launcher"], "must not be compressed with zstd");
  const blobs = [read.launcher, read.sbom, ...read.components.flatMap(({ files }) => files)].map(blobOf);
  const sizes = new Map(blobs.map((one) => [one.digest, one.bytes]));
  if (blobs.some((one) => sizes.get(one.digest) !== one.bytes)) fault([], "gives two sizes for one digest");
  return read;
});

/** A string says what is wrong with it. The settings of each component are left to its kind's parser. */
export function parseRoleIndex(bytes: Uint8Array): RoleIndex | string {
  if (bytes.length > indexLimits.bytes) return `it has more than ${indexLimits.bytes >> 20} MiB`;
  const value = parseJson(new TextDecoder().decode(bytes));
  if (!isRecord(value) || jsonFault(value, Infinity) !== null) return "it is not a JSON object";
  if (typeof value["format"] === "number" && value["format"] > roleIndexFormat)
    return `it has format ${value["format"]}, which needs a newer Aether`;
  return parseShape(index, value);
}

/** The bytes that are signed. Indented, for whoever reads them on a bare host. */
export const encodeRoleIndex = (value: RoleIndex): Uint8Array => new TextEncoder().encode(`${JSON.stringify(value, null, 1)}\n`);
