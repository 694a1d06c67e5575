/** `node git-remote.ts FOLDER ADDRESS TOKEN` serves the folder's repositories over HTTPS, writes its ca.pem there, and prints its URL. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { serveGit } from "@aether/store/internal/git/testing/git-server";

const [folder = "", host = "", token = ""] = process.argv.slice(2);
const { url, ca } = await serveGit(folder, { user: "git", token, tls: true, host });
writeFileSync(join(folder, "ca.pem"), ca);
process.stdout.write(`${url}\n`);
