import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { installPackagesScript } from "@aether/core/internal/config/package-script";
import { noPackages } from "@aether/core/internal/config/package-settings";
import { builtCommand } from "../../testing/built-command.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { Bindings, readPage } from "../../testing/page.ts";
import { PageShell } from "../../testing/page-shell.ts";

const obstacle = labObstacle();
const read = (path: string): string => readFileSync(join(import.meta.dirname, "../../../../..", path), "utf8");
const names = ["alpha", "beta", "gamma", "delta", "epsilon"];
const guide = (/```sh\n(aether cluster init .*?)\n```/s.exec(read("docs/guides/cluster/hosts.md"))?.[1] ?? "").split("\n");

describe.skipIf(obstacle !== null)(
  `typed in on real logins${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  { timeout: 400_000 },
  () => {
    let lab: HostsLab;
    let shell: PageShell;
    let before: readonly string[];
    /** The tools for users keep a copy of each file, NAME-; systemd and sudo keep state of their own. */
    const systems = () =>
      Promise.all(
        names.map((name) =>
          lab.on(
            name,
            "find /etc /opt /var/lib /home ! -name '*-' ! -path '/var/lib/s*' ! -name private | sort; cat /etc/passwd /etc/group",
          ),
        ),
      );
    async function type(line: string, exitCode = 0): Promise<readonly string[]> {
      const { code, printed } = await shell.run(`PATH='${lab.bin}':$PATH\n${line}`);
      expect(code, `${line}\n${printed.join("\n")}\n`).toBe(exitCode);
      return printed;
    }

    beforeAll(async () => {
      lab = await HostsLab.open(names.map((name) => ({ name, engine: "none" })));
      lab.wrap("aether", [process.execPath, builtCommand]);
      shell = new PageShell();
      shell.runMs = 380_000;
      rmSync(join(shell.folder, "cluster.toml"));
      // A destroy leaves the packages, so they are there before the systems are listed.
      await offerPackages(lab, names);
      await Promise.all(
        names.map((name) => lab.on(name, installPackagesScript({ ...noPackages, standard: true, further: ["libatomic1"] }))),
      );
      before = await systems();
    }, 600_000);
    afterAll(async () => {
      await lab.close();
      await shell.dispose();
    });

    it("the guide forms a cluster and moves a node", async () => {
      const printed: string[] = [];
      for (const line of guide.slice(0, -1)) printed.push(...(await type(`{ ${line}\n} 2>&1`)));
      expect(printed.join("\n")).not.toContain("could not be installed");
      expect(printed.join("\n")).not.toMatch(/not encrypted|not in the private network|gets nothing from/);
      expect((await type("aether cluster host list")).join("\n")).toMatch(/beta +- +free.*delta +n2 +active/s);
      await type("aether setting set motto kept");
    });

    it("the members run an application, which cannot read their keys, and a moved one does so again", async () => {
      await expect
        .poll(async () => (await type("aether ingress list")).join("\n"), { timeout: 90_000, interval: 1_000 })
        .toMatch(/n2 +serving .*192\.0\.2\.14/);
      expect((await type("aether init && aether deploy")).at(-1)).toMatch(/^http:\/\/192\.0\.2\.\d+\/$/);
      const visit = `/opt/aether/bin/node -e 'fetch("http://192.0.2.14/").then((answer) => answer.text()).then(console.log)'`;
      expect(await lab.on("alpha", visit)).toContain("Hello from");
      expect(await type("aether exec hello.0 -- sh -c 'id -un; ls /var/lib/aether 2>&1 || true'")).toEqual([
        "nobody",
        expect.stringContaining("Permission denied"),
      ]);
    });

    it("docs/handbook/machine-lost.md replaces a dead machine and loses nothing", async () => {
      const page = read("docs/handbook/machine-lost.md");
      const bindings = new Bindings(page);
      for (const { text, exitCode, prints } of readPage(page)) {
        const printed = await type(text, exitCode);
        expect(prints && bindings.firstMissing(prints, printed), printed.join("\n")).toBeNull();
      }
      expect((await type("aether setting show motto --endpoint epsilon:7400")).join("\n")).toContain("kept");
    });

    it("a node that is shut down keeps its disk", async () => {
      await type("aether node drain n2");
      expect((await type("aether node shutdown n2 2>&1")).join("\n")).toContain("aether cluster host clean delta");
      expect(await lab.on("delta", "ls /var/lib/aether/data")).toContain("identity.json");
    });

    it("the disk of the last machine is recovered as docs/runbooks/recover-from-disk.md says", async () => {
      await type("aether setting set motto newest && aether cluster stop");
      await lab.on("alpha", ": >/home/admin/.bashrc");
      const runbook = new ManualPage("runbooks/recover-from-disk.md");
      try {
        for (const { text } of runbook.block("ssh admin@alpha")) await type(text.replace(" --lost n2", ""));
        await type("git --git-dir rescued.git grep newest HEAD");
      } finally {
        await shell.run(`AETHER_HOME=$PWD/rescue '${lab.bin}/aether' cluster destroy --yes --volumes`);
      }
    });

    it("the guide's last line leaves the machines as they were, also one that the records have as spare", async () => {
      await type("echo [] >${AETHER_HOME:-~/.aether}/clusters/production/installations.json");
      const line = guide.at(-1) ?? "";
      // The cluster is stopped, so its volumes cannot be listed.
      await type(line, 4);
      await type(line.replace("--yes", "--yes --volumes"));
      expect(await systems()).toEqual(before);
    });
  },
);
