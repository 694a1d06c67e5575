/** A real cluster of one member, n1, with the tenant `shop`, its access file, and machines of the example guest. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@aether/cli/internal/base/terminal/wait";
import { Operator } from "@aether/cli/internal/testing/operator";
import { buildImage, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";

const file = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");

export class TenantCluster {
  /** It has the file's name for the cluster, or it would not find the processes to end. */
  readonly operator = new Operator("local", file.replace("size = 3", "size = 1"));
  readonly accessFile = join(this.operator.folder, "access.pem");

  async start(): Promise<void> {
    buildImage();
    this.operator.runMs = 600_000;
    await this.aether("cluster", "bootstrap", "--config", this.operator.file);
    await this.aether("tenant", "set", "shop");
    await this.aether("node", "label", "n1", "allow-unconfined-tenants=yes");
    await this.aether("operator", "add", "csi", "--tenant", "shop", "--file", this.accessFile);
  }

  async aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.operator.run(...words);
    if (code !== 0) throw new Error(`aether ${words.join(" ")} ended with ${code}:\n${stdout}${stderr}`);
    return stdout.trimEnd();
  }

  /** `settings`: more lines of its file. */
  async runMachine(name: string, settings: string): Promise<void> {
    const path = join(this.operator.folder, `${name}.toml`);
    const { vmlinuz, initrd } = imageFiles;
    writeFileSync(path, `name = "${name}"\ntenant = "shop"\nkernel = "${vmlinuz}"\ninitrd = "${initrd}"\n${settings}\n`);
    await this.aether("run", path);
  }

  /** A guest has the host's loopback at 10.0.2.2. */
  readAccessForGuests = (): string => readFileSync(this.accessFile, "utf8").replaceAll("127.0.0.1:", "10.0.2.2:");

  inGuest = (name: string, script: string): Promise<string> => this.aether("exec", name, "--", "sh", "-ec", script);
  untilBooted = (name: string) =>
    waitFor({ what: `${name} has booted`, withinMs: 400_000, everyMs: 5_000 }, () =>
      this.inGuest(name, "true").then(
        (ready) => ({ ready }),
        (error: Error) => ({ waiting: error.message }),
      ),
    );

  async dispose(): Promise<void> {
    await this.operator.run("cluster", "destroy", "--yes", "--volumes");
    await this.operator.dispose();
  }
}
