/** The passes of an import, with real ssh, rsync and the node's script. Docker is played; the suite rented-compose has a real one. */
import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { toStreamOrder } from "@aether/core/internal/workloads/exec/order";
import type { AccessRequest } from "@aether/core/internal/workloads/exec/routes";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { canRunSshd, makeSshKey, startSshd } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { folderDriver, volumeFolder } from "@aether/node/internal/agent/storage/drivers/folder";
import { execInVolume } from "@aether/node/internal/agent/storage/volumes/exec";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { lendPath } from "./lent-path.ts";
import type { Copy, Session } from "./session.ts";
import { switchOver } from "./switch-over.ts";

const sh = (cwd: string, script: string): string => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" }).trim();
const listing = (path: string): string =>
  sh(path, "find . -printf '%p %U:%G %m %n %l\\n' | sort; find . -type f | sort | xargs -d '\\n' cat");

describe.skipIf(!canRunSshd() || spawnSync("rsync", ["--version"]).status !== 0)("a project that runs", () => {
  let folder: string;
  let sshd: Awaited<ReturnType<typeof startSshd>>;
  let env: NodeJS.ProcessEnv;
  let keysBefore: string;
  const readKeys = (): string => readFileSync(join(folder, "user.pub"), "utf8");

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-import-"));
    for (const name of ["host", "user"]) makeSshKey(join(folder, name));
    keysBefore = readKeys();
    sshd = await startSshd(folder, "none");
    const bin = join(folder, "bin");
    const login = `-F /dev/null -i ${folder}/user -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`;
    mkdirSync(bin);
    writeFileSync(join(bin, "ssh"), `#!/bin/sh\nexec /usr/bin/ssh ${login} "$@"\n`, { mode: 0o755 });
    writeFileSync(join(bin, "sshd"), `#!/bin/sh\nexec ${sh(folder, "command -v sshd")} -f ${folder}/sshd_config "$@"\n`, {
      mode: 0o755,
    });
    env = { PATH: `${bin}:/usr/bin:/bin` };
    appendFileSync(join(folder, "sshd_config"), `SetEnv PATH=${env["PATH"]}\n`);
  });

  afterAll(() => {
    sshd.stop();
    rmSync(folder, { recursive: true });
  });

  async function openStream(_context: unknown, _instance: unknown, request: Extract<AccessRequest, { t: "pull" }>) {
    const id = `db.0.${request.wholeVolume.name}`;
    const things = { [`volume/${id}`]: { wanted: "kept", driver: "folder", index: 1, sizeBytes: 0 } };
    const runtimes = { driver: async () => folderDriver(folder) };
    const node = { node: "a1", dataDir: folder, view: () => ({ ...emptyView, things }), runtimes };
    const access = { id, writes: true, kind: "container", setsOwners: true } as const;
    const run = await execInVolume(node, access, toStreamOrder(request, "0").command);
    run.stdin.on("error", () => undefined);
    return { ...run, end: { transmit: (_channel: number, steps: Readable) => steps.pipe(run.stdin), abort: () => undefined } };
  }

  function copyOf(name: string, path: string, file?: string): Copy {
    mkdirSync(volumeFolder(folder, `db.0.${name}`), { recursive: true });
    const source = { image: "image", mount: { Type: "bind", Source: path, Destination: "/data" }, file };
    return { id: `db.0.${name}`, workload: "db", name, fullName: name, node: "a1", usedBytes: 0, replaces: true, source };
  }

  function importWith(copies: readonly Copy[], docker: { stop: () => unknown; start?: () => unknown }) {
    const call = { text: () => `ssh://root@127.0.0.1:${sshd.port}` };
    const session = { connection: {}, call, shell: { env, err: () => undefined }, docker, openStream, lendPath };
    return switchOver(session as unknown as Session, copies, async () => []);
  }

  it("arrives as it was when it stopped, and the old host keeps no key", async () => {
    const data = join(folder, `it's "the" $data`);
    mkdirSync(data);
    sh(data, "mkdir base; echo rows >base/1; ln base/1 hard; echo old >gone; echo 1111 >mapped; ln -s /etc link");
    sh(data, "chown -hR 999:998 .; chmod 2750 base; chmod 700 .; echo b >../b.ini");
    // The file has been written since every flush. A further write through its mapping then changes neither size nor time.
    sh(data, "touch -d '1 hour' mapped");
    const lastWrites = "rm gone; echo new >base/2; touch -r mapped ../time; echo 2222 1<>mapped; touch -r ../time mapped";
    const copies = [copyOf("data", data), copyOf("file", join(folder, "b.ini"), "app.ini")];
    await importWith(copies, { stop: () => sh(data, lastWrites) });
    expect(listing(volumeFolder(folder, "db.0.data"))).toBe(listing(data));
    expect(sh(volumeFolder(folder, "db.0.file"), "ls -A; cat app.ini")).toBe("app.ini\nb");
    expect(readKeys()).toBe(keysBefore);
  });

  it("runs again, and the volume keeps its data, if the last pass fails", async () => {
    sh(folder, "mkdir other; echo new >other/rows");
    const copy = copyOf("other", join(folder, "other"));
    const volume = volumeFolder(folder, copy.id);
    sh(volume, "echo old >rows");
    let isStarted = false;
    const docker = { stop: () => sh(folder, "mv other moved"), start: async () => (isStarted = true) };
    await expect(importWith([copy], docker)).rejects.toThrow(/other was not filled: .*No such file/);
    expect(isStarted).toBe(true);
    expect(sh(volume, "ls -A; cat rows")).toBe("rows\nold");
    expect(readKeys()).toBe(keysBefore);
  });

  it("lends a key that reads its own path, and can do nothing else", async () => {
    sh(folder, "mkdir lent taken; echo lent >lent/a");
    const lent = await lendPath(env, `ssh://root@127.0.0.1:${sshd.port}`, copyOf("lent", join(folder, "lent")).source);
    writeFileSync(join(folder, "key"), lent.privateKey, { mode: 0o600 });
    const ssh = `ssh -F /dev/null -p ${sshd.port} -i key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`;
    // The server lives in this process, so it must not stand still.
    const attempt = (line: string) => runToEnd("sh", ["-c", line], { cwd: folder, timeout: 30_000 });
    await attempt(`${ssh} root@127.0.0.1 touch ${folder}/taken/ran </dev/null`);
    await attempt(`rsync -rlHptogS --specials --numeric-ids -e '${ssh}' root@127.0.0.1:. taken`);
    await attempt(`rsync -rlHptogS --specials --numeric-ids -e '${ssh}' root@127.0.0.1:${folder}/bin/ taken`);
    await lent.close();
    expect(sh(folder, "ls -A taken")).toBe("a");
  });
});
