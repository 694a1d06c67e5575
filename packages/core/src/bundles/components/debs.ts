/** The component `debs`. Its files are a flat apt repository: `Packages`, and each package under the `Filename` that it has there. */
import { list, record, text } from "../format/shape.ts";

export const debsSettings = record({
  /** Real packages, no virtual ones. The host gets each at the repository's version or keeps a newer one. apt adds what they need. */
  packages: list(text(/^[a-z0-9][a-z0-9+.-]+$/, "the name of a Debian package", 128), { most: 4_000 }),
});
