/** `aether bundle inspect`. It reads the index and no blob, and trusts nothing: that is `bundle verify`. */
import { text as readText } from "node:stream/consumers";
import { bundleNamespace } from "@aether/core/internal/bundles/format/parse-index";
import { listBlobs, type BundleFile, type Component } from "@aether/core/internal/bundles/format/role-index";
import { parseSignature } from "@aether/core/internal/identity/signature/sshsig";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { BadBundle, verifiedContent } from "@aether/node/internal/host/role-bundle/verified";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withBundle } from "./with-bundle.ts";

const sbomBytesMax = 64 << 20;

export const run: Run = (call, shell) =>
  withBundle(call.arg("file"), async (source) => {
    if (call.switched("sbom")) {
      shell.out((await readSbom(source)).split("\n").map(printable).join("\n"));
      return exit.done;
    }
    const { id, index } = source;
    const { os, architecture, diskBytes, launcher } = index.requires;
    const signatures = source.signatures.map((text) => {
      const signature = parseSignature(text);
      if (typeof signature === "string") return { key: "unreadable", fitsIndex: false };
      return { key: signature.key.fingerprint, fitsIndex: signature.signs(bundleNamespace, source.indexBytes) };
    });
    const files = index.components.flatMap(({ kind, files: own }) => own.map((file) => ({ ...file, kind })));
    const table =
      call.output === "wide"
        ? renderTable(fileColumns, files, true, shell.columns)
        : renderTable(componentColumns, index.components, false, shell.columns);
    const lines = [
      `role      ${index.role} ${index.version} (sequence ${index.sequence}), ${sizeOf(listBlobs(index))}`,
      `id        ${id}`,
      ...(index.provenance.patchOf === undefined ? [] : [`patch of  ${index.provenance.patchOf}`]),
      `needs     ${os.id} ${os.codename} on ${architecture}, ${bytesText(diskBytes)} free, Aether ${launcher}`,
      ...signatures.map(({ key, fitsIndex }) => `signature ${key}${fitsIndex ? "" : " (not of this index)"}`),
      ...(signatures.length === 0 ? ["signature none"] : []),
    ];
    printResult(call, shell, { id, signatures, ...index }, `${lines.join("\n")}\n\n${table}`.trimEnd());
    return exit.done;
  });

export async function readSbom(source: BundleSource): Promise<string> {
  if (source.index.sbom.bytes > sbomBytesMax) throw new BadBundle(`its SBOM has more than ${bytesText(sbomBytesMax)}`);
  return readText(verifiedContent(source, source.index.sbom));
}

const sizeOf = (files: readonly { readonly bytes: number }[]): string =>
  bytesText(files.reduce((sum, { bytes }) => sum + bytes, 0));

const componentColumns: readonly Column<Component>[] = [
  { title: "COMPONENT", cell: ({ kind }) => kind },
  { title: "FILES", cell: ({ files }) => `${files.length}`, right: true },
  { title: "SIZE", cell: ({ files }) => sizeOf(files), right: true },
];

const fileColumns: readonly Column<BundleFile & Pick<Component, "kind">>[] = [
  { title: "COMPONENT", cell: ({ kind }) => kind },
  { title: "FILE", cell: ({ name }) => printable(name) },
  { title: "SIZE", cell: ({ bytes }) => bytesText(bytes), right: true },
  { title: "DIGEST", cell: ({ digest }) => digest },
];
