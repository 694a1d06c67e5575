import { existsSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "./package-root.ts";

const pageStart = /(?<![\w./-])docs(?=\/(?:README\.md|(?:concepts|examples|guides|handbook|reference|runbooks|start)\/))/g;

/** Messages name pages as a checkout has them. This names them where the npm package, or the Debian package or RPM, has put them. */
export function locatePages(text: string, root = packageRoot): string {
  if (!text.includes("docs/") || existsSync(join(root, "src"))) return text;
  const manual = [join(root, "docs"), join(root, "../../share/doc/aether/docs")].find((folder) => existsSync(folder));
  return manual === undefined ? text : text.replaceAll(pageStart, () => manual);
}
