/** Aether as `npm start` makes it, with or without entrances, by the command that npm links. `root` is a built checkout. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { output, type Job, type Side } from "./side.ts";

export function aetherSide(folder: string, root: string, hasEntrances: boolean): Side {
  const env = { PATH: process.env["PATH"], HOME: folder, AETHER_DNS_UPSTREAM: "none" };
  const launcher = installCommand(root, join(folder, "installed"));
  const aether = (...args: string[]): Promise<string> => output(launcher, args, env);
  const write = (into: string, { name, replicas, script }: Job): string => {
    const file = join(into, `${name}.toml`);
    const command = JSON.stringify(["sh", "-c", `NODE=$AETHER_NODE; ${script}`]);
    writeFileSync(file, `command = ${command}\nreplicas = ${replicas}\ncpu = 0.25\nmemory = "16MiB"\n`);
    return file;
  };
  return {
    async start() {
      mkdirSync(join(folder, "jobs"));
      const started = readFileSync(join(root, "fixtures/clusters/start.toml"), "utf8");
      writeFileSync(join(folder, "cluster.toml"), `${started}\n[members]\nentrances = ${hasEntrances}\n`);
      await aether("cluster", "bootstrap", join(folder, "cluster.toml"));
      if (hasEntrances) {
        const entrances = await aether("ingress", "open", "--all", "--proxy", "haproxy");
        if (entrances.match(/ serving +haproxy /g)?.length !== 3) throw new Error(`three HAProxies should serve:\n${entrances}`);
      }
      // `cpu` is also an instance's limit, so a small one would slow its start.
      await aether("pool", "set", "default", "--cpu-overcommit", "100");
    },
    submit: async (job) => void (await aether("run", write(join(folder, "jobs"), job), "--detach")),
    async submitAll(jobs) {
      const files = mkdtempSync(join(folder, "jobs/"));
      for (const job of jobs) write(files, job);
      await aether("apply", files, "--detach", "--yes");
    },
    list: () => aether("workload", "list"),
  };
}

/** In a checkout the command also compares its bundle with the sources and loads source maps, which an installed one does not. */
function installCommand(root: string, folder: string): string {
  for (const name of ["bin", "package.json"]) cpSync(join(root, "packages/cli", name), join(folder, name), { recursive: true });
  symlinkSync(join(root, "packages/cli/dist"), join(folder, "dist"));
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  return join(folder, "bin/aether.js");
}
