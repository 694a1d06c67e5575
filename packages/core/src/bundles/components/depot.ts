/** The component `depot`: other roles' bundles, for the catalogue of a management host's cluster. Its files are a depot's folder. */
import { roleName, roleVersion } from "../format/parse-index.ts";
import { line, list, optional, record, refine, truth, whole, type TypeOf } from "../format/shape.ts";

const bundlesMax = 32;

export const depotSection = refine(
  record({
    /** Paths of specs, or of role bundles that end in .role. */
    bundles: list(line, { least: 1, most: bundlesMax, unique: (path) => path }),
    include_launcher: optional(truth),
  }),
  (section, fault) => {
    if (section.include_launcher === false) fault(["include_launcher"], "cannot be false", "each role bundle has its launcher");
    return section;
  },
);

export const depotSettings = record({
  bundles: list(record({ role: roleName, version: roleVersion, sequence: whole(1) }), { most: bundlesMax }),
});

export type DepotSettings = TypeOf<typeof depotSettings>;
