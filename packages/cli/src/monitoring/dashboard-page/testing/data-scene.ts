/** A cluster of one with something for each view of data and access: a volume with a repository, routes, people and a tenant. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import type { PageShell } from "../../../testing/page-shell.ts";

const filesOf = (folder: string) => ({
  "one.toml": `[cluster]\nname = "local"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n[backup]\ndebounce = "1h"`,
  // It copies its secret to where the test can read it, and writes one line into its volume at each start.
  "notes.toml": `name = "notes"
command = ["sh", "-c", "cp key ${folder}/key-seen; echo started >>data/lines; cp data/lines ${folder}/lines-seen; exec sleep 3000"]
cpu = 0.1
memory = "64MiB"
volumes = [{ name = "data", path = "data", size = "10MiB" }]
files = [{ path = "key", content = "\${secrets:notes/key}" }]
backup = { repository = "${folder}/repository", password = "\${secrets:notes/key}" }`,
  "diary.toml": `name = "diary"
command = "echo dear >data/page; exec sleep 3000"
cpu = 0.1
memory = "64MiB"
volumes = [{ name = "data", path = "data", size = "10MiB", replicate_every = "5s" }]
constraints = { labels = { shelf = "yes" } }`,
  // The agents of this cluster were not started by systemd, so they refuse to change their host.
  "fleet.toml": `[host_deployments.workers]
system = { driver = "image", artifact = "debian:13" }
labels = { rack = "r7" }
approval = true
waves = [1]`,
  "system.img": "no system",
  // It has nothing to boot, so its firmware halts at once.
  "pc.toml": `name = "pc"
kind = "vm"
image = "./blank.raw"
cpu = 0.1
memory = "64MiB"
stop = { grace = "1s" }
volumes = [{ name = "root", path = "/", size = "8MiB" }]`,
  "blank.raw": "\0".repeat(2 ** 20),
});

/** The lines that set it up. The workload `notes` is not among them: it needs the secret `notes/key` first. */
export async function writeDataScene({ folder }: PageShell): Promise<readonly string[]> {
  for (const [name, text] of Object.entries(filesOf(folder))) writeFileSync(join(folder, name), text);
  mkdirSync(join(folder, "repository"));
  return [
    "aether cluster bootstrap one.toml",
    `aether ingress open n1 --proxy builtin --http-port ${await freePort()} --https-port ${await freePort()}`,
    `cp fixtures/applications/shop/* . && sed -i 's/instances = 2/instances = 1/' blueprint.toml`,
    `printf '[[services.routes]]\\nhost = "shop.localhost"\\ntls = "cluster"\\n' >>blueprint.toml && aether deploy blueprint.toml`,
    "aether tenant set bakery --cpu 4 && aether operator add ada",
    "printf hook | aether secret set alerts/hook - && aether volume create scratch --size 8MiB",
  ];
}
