/** `npm run manual`: builds the manual as a site in dist/manual, and fails if a link in it is broken. */
import { join } from "node:path";
import { root } from "../../suites/tree.ts";
import { isOnPath, useTools } from "../../tools/environment.ts";
import { buildSite, listBrokenLinks } from "./site.ts";

useTools();
if (!isOnPath("mdbook")) {
  console.error("error: mdbook is not installed\nhint: run npm run test:tools, or put mdbook on the PATH");
  process.exit(1);
}

const site = join(root, "dist/manual");
buildSite(root, site);
const broken = listBrokenLinks(site);
for (const line of broken) console.error(`broken link in ${line}`);
if (broken.length > 0) process.exitCode = 1;
else console.log(`the manual is built; open ${join(site, "index.html")}`);
