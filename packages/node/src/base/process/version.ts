/** The version stands in one place: the manifest of the package that is released, the command's. */
import manifest from "../../../../cli/package.json" with { type: "json" };

export const version: string = manifest.version;
