/** A small application with all that its page can show: a route, services that use each other, a volume, a secret and two jobs. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";

/** It logs each request, answers /fail with 500, and keeps 40 MiB more after /grow. */
const server = `
const kept = [];
require("node:http").createServer(({ url }, response) => {
  if (url === "/grow") kept.push(Buffer.alloc(40 * 2 ** 20, 1));
  if (url.length > 5) console.log(decodeURIComponent(url));
  response.writeHead(url === "/fail" ? 500 : 200).end(process.env.AETHER_INSTANCE);
}).listen(process.env.PORT, process.env.AETHER_HOST, () => {
  console.log("the very first line");
  for (let line = 1; line <= 300; line++) console.log("warming up", line);
});`;

const service = (name: string, rest: string): string => `
[[services]]
name = "${name}"
command = ["node", "server.cjs"]
cpu = 0.1
memory = "128MiB"
files = [{ path = "server.cjs", source = "./server.cjs" }]
${rest}
`;

const blueprint = `
name = "market"
version = "1.4.0"

[deployment]
healthy_for = "1s"
${service("db", 'ports = [{ name = "sql", protocol = "tcp" }]\nvolumes = [{ name = "data", path = "data", size = "64MiB" }]')}
${service("web", 'instances = 2\nuses = ["db"]\nroutes = [{ path = "/" }]\nenvironment = { PASSWORD = "${secrets:market/db}" }')}
[[jobs]]
name = "migrate"
before = ["web"]
command = ["echo", "the schema is current"]
cpu = 0.1
uses = ["db"]

[[jobs]]
name = "report"
schedule = "30 2 1 1 *"
command = ["sh", "-c", "echo the printer is on fire; exit 3"]
cpu = 0.1
restart = { when = "never" }
`;

/** Writes its files, and returns the lines that deploy it on a new cluster of one node. */
export async function writeMarket(folder: string): Promise<readonly string[]> {
  writeFileSync(join(folder, "server.cjs"), server);
  writeFileSync(join(folder, "market.toml"), blueprint);
  return [
    `(sed 's/size = 3/size = 1/' fixtures/clusters/start.toml; printf '[members]\\nentrances = false\\n[backup]\\ndebounce = "1h"\\n') > one.toml`,
    "aether cluster bootstrap one.toml",
    `aether ingress open n1 --http-port ${await freePort()} --https-port ${await freePort()}`,
    "printf swordfish | aether secret set market/db -",
    "aether deploy market.toml",
  ];
}
