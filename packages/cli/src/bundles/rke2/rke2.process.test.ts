/** From the command to the hosts' files. The hosts are folders with the shipped agent, and two scripts stand for systemd and kubectl. */
import { existsSync, readFileSync } from "node:fs";
import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { signedBundle, testKey } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { writeArchive } from "@aether/node/internal/host/role-bundle/write";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { StandInBox } from "../../testing/stand-in-host.ts";
import { writeFiles } from "../gather/testing/services.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[security]\ncluster_secret = "\${secrets:rke}"\n`;
const patiently = { timeout: 120_000, interval: 500 };

const programs = {
  "usr/bin/systemctl": `#!/bin/sh
for unit; do :; done
case $1 in restart) : >"run/$unit" ;; enable) : >"run/$unit.enabled" ;; esac
[ ! -e "run/$unit" ] || echo ActiveState=active
[ ! -e "run/$unit.enabled" ] || echo UnitFileState=enabled
`,
  "var/lib/rancher/rke2/bin/kubectl": '#!/bin/sh\ncase "$*" in *whoami*) echo system:node:this ;; *) echo True ;; esac\n',
};

it(
  "nodes wait for their part, one starts the RKE2 cluster, and each gets only its own tokens",
  { timeout: 300_000 },
  async () => {
    const operator = new Operator("rke", toml);
    const boxes = new Map<string, StandInBox>();
    operator.env["AETHER_SECRET_RKE"] = "5c1e9a7b3d2f48e6a0c4b8d2f6e1a573";
    onTestFinished(async () => {
      for (const box of boxes.values()) box.stop();
      await operator.dispose();
    });
    const says = async (line: string, code: number = exit.done): Promise<string> => {
      const ended = await operator.run(...line.split(" "));
      expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
      return ended.stdout + ended.stderr;
    };
    await says(`cluster bootstrap --config ${operator.file}`);
    writeFiles(operator.folder, { signers: `release namespaces="aether-bundle" ${testKey.signer.key}\n` });
    await says(`cluster signer set ${join(operator.folder, "signers")}`);
    for (const [role, names] of [
      ["sdcore", ["core-1", "core-2"]],
      ["gnb", ["gnb-1"]],
    ] as const) {
      const rke2 = {
        kind: "rke2",
        settings: { version: "v1.35.3+rke2r3", config: {} },
        files: { "release/bin/rke2": "program" },
      } as const;
      await writeArchive(join(operator.folder, `${role}.role`), signedBundle({ role, components: [rke2] }));
      await says(`bundle push ${join(operator.folder, `${role}.role`)}`);
      for (const name of names) {
        const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>(
          "agent",
          "token",
          "create",
          "--role-bundle",
          role,
        );
        const box = await StandInBox.join(operator.folder, addresses, token, name);
        writeFiles(box.root, {
          ...programs,
          "etc/os-release": "ID=debian\nVERSION_CODENAME=bookworm\n",
          "run/systemd/system/empty": "",
        });
        for (const path of Object.keys(programs)) await chmod(join(box.root, path), 0o755);
        boxes.set(name, box);
        box.boot();
      }
    }
    const statusOf = async (name: string) => (await operator.run("bundle", "status", name, "-o", "json")).stdout;
    await expect.poll(() => statusOf("gnb-1"), patiently).toContain("it is in no RKE2 cluster");

    await says("bundle rke2 set core --servers sdcore --first gnb-1", exit.rejected);
    expect(await says("secret list")).not.toContain("rke2/");
    await says("bundle rke2 set core --servers sdcore --agents gnb --first core-2");
    for (const name of boxes.keys()) await expect.poll(() => statusOf(name), patiently).toMatch(/"state": ?"installed"/);
    const read = (name: string, file: string): string =>
      readFileSync(join(boxes.get(name)!.root, "etc/rancher/rke2", file), "utf8");
    expect([...boxes.keys()].map((name) => read(name, "config.yaml.d/50-aether-join.yaml").split("\n", 2).join(" "))).toEqual([
      '# rke2-mode: server server: "https://127.0.0.1:9345"',
      "# rke2-mode: first-server token-file: /etc/rancher/rke2/token",
      '# rke2-mode: agent server: "https://127.0.0.1:9345"',
    ]);
    const serverToken = read("core-2", "token");
    const agentToken = read("core-2", "agent-token");
    expect([read("core-1", "token"), read("gnb-1", "token"), serverToken === agentToken]).toEqual([
      serverToken,
      agentToken,
      false,
    ]);
    expect(existsSync(join(boxes.get("gnb-1")!.root, "etc/rancher/rke2/agent-token"))).toBe(false);
    expect(await says("events --from-index 1 -o json")).not.toContain(serverToken.trim());

    expect(await says("bundle rke2 list")).toMatch(/first server core-2\n.*\ncore-1 +server/);
    expect(await says("bundle rke2 set core --first core-1", exit.rejected)).toContain("would start a second cluster");
    expect(await says("secret remove rke2/core/token", exit.rejected)).toContain("RKE2 cluster core");
    await says("bundle rke2 remove core --yes", exit.rejected);
    await says("bundle rke2 remove core --force --yes");
  },
);
