/** `aether init`: writes a sample application. It runs on any node, because an agent offers its own Node.js binary to its processes. */
import { lstat, mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { isName } from "@aether/core/internal/workloads/spec/keys/values";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { blueprintDefault } from "./commands.ts";

const nameMax = 32;

const blueprint = (
  name: string,
): string => `# An application. Change this file or server.cjs, then release it again: aether deploy
name = "${name}"

[[services]]
name = "${name}"
artifact = "./server.cjs"          # a file, a folder or an archive; it is uploaded
command = ["node", "server.cjs"]   # every node has node
instances = 2
cpu = 0.1
memory = "128MiB"

[services.environment]
GREETING = "Hello"

[services.health]
path = "/healthz"
interval = "1s"

# The entrances send this service every request that no other route takes.
[[services.routes]]
path = "/"
# host = "${name}.example.com"
`;

const server = `// Aether chooses the address and the port, and says them in the environment.
const { GREETING, PORT, AETHER_HOST, AETHER_INSTANCE, AETHER_NODE } = process.env;

require("node:http")
  .createServer((request, response) => {
    if (request.url !== "/healthz") console.log(request.method, request.url);
    response.end(\`\${GREETING} from \${AETHER_INSTANCE} on \${AETHER_NODE}\\n\`);
  })
  .listen(PORT, AETHER_HOST, () => console.log(\`listening on port \${PORT}\`));
`;

export const run: Run = async (call, shell) => {
  const folder = call.args["folder"] ?? ".";
  const name = call.text("name") ?? "hello";
  if (!isName(name) || name.length > nameMax)
    throw usage(
      `--name must be 1 to ${nameMax} lower-case letters, digits and inner hyphens, a letter first`,
      "for example --name shop",
    );
  const file = join(folder, blueprintDefault);
  const texts = new Map([
    [file, blueprint(name)],
    [join(folder, "server.cjs"), server],
  ]);
  for (const path of texts.keys()) {
    if ((await lstat(path).catch(() => null)) !== null)
      throw new Failure(
        exit.rejected,
        `${printable(path)} exists already; nothing was written`,
        "name a new folder: aether init FOLDER",
      );
  }
  await mkdir(folder, { recursive: true });
  for (const [path, text] of texts) await writeFile(path, text, { flag: "wx" });
  const next =
    file === blueprintDefault ? "aether deploy" : `aether deploy ${/^[\w./][\w./-]*$/.test(file) ? file : quoted(resolve(file))}`;
  const files = [...texts.keys()];
  const words = `wrote ${printable(files.join(" and "))}: a web server called ${name}\nnext: ${printable(next)}`;
  printResult(call, shell, { name, files: files.map((path) => resolve(path)), next: [next] }, words);
  return exit.done;
};
