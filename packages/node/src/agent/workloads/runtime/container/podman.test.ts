import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Task } from "../runtime.ts";
import { dataDirOf, noInputs, taskOf } from "../testing/task.ts";
import { assetPath, prepareAssets } from "./assets.ts";
import { taskArguments, taskOptions, withoutContainerId } from "./podman.ts";

function containerOf(template: Partial<Task["template"]>): Task {
  const task = taskOf({ kind: "container", command: [], ...template });
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  return task;
}

it("a container's own settings reach podman, and its arguments keep the image's entrypoint", () => {
  const task = containerOf({
    references: true,
    resources: { cpuMillis: 100, memoryBytes: 9_000, diskBytes: 0 },
    container: {
      args: ["--privileged", "${instance:host}"],
      workingDir: "/srv",
      readOnlyRoot: true,
      dropCapabilities: ["ALL"],
      capabilities: ["NET_ADMIN"],
      sysctls: { "net.core.somaxconn": "9" },
      devices: [{ source: "/dev/zero", path: "/dev/z", readOnly: true }],
      tmpfs: [{ path: "/a,type=bind" }],
    },
  });
  expect(taskArguments(task, noInputs)).toEqual(["--privileged", "0.0.0.0"]);
  expect(taskOptions(task, noInputs).slice(2)).toEqual([
    "--workdir=/srv",
    "--read-only",
    "--cap-drop=ALL",
    "--cap-add=NET_ADMIN",
    "--sysctl=net.ipv4.ip_unprivileged_port_start=0",
    "--sysctl=net.core.somaxconn=9",
    "--device=/dev/zero:/dev/z:r",
    expect.stringMatching(/^--ulimit=nofile=(\d+):\1$/),
    expect.stringMatching(/^--ulimit=nproc=(\d+):\1$/),
    '--mount=type=tmpfs,"target=/a,type=bind",tmpfs-size=9000,tmpfs-mode=1777,notmpcopyup',
  ]);
});

it("assets are read-only copies, with a place for what is mounted inside them", async () => {
  const assets = [
    { file: { digest: "folder", name: "html.folder.tar" }, path: "/www", mode: 0o644 },
    { file: { digest: "file", name: "site.tar" }, path: "/www/get/site.tar", mode: 0o755 },
  ];
  const plain = containerOf({ container: { assets, tmpfs: [{ path: "/www/cache" }] } });
  const sources = join(plain.folder, "sources");
  const archive = join(plain.folder, "archive");
  mkdirSync(sources);
  writeFileSync(join(sources, "index.html"), "hello");
  execFileSync("tar", ["-cf", archive, "-C", sources, "."]);
  const task = { ...plain, artifacts: { folder: archive, file: archive } };
  // The second time stands for an agent that has crashed in the middle.
  await prepareAssets(task);
  await prepareAssets(task);

  const folder = assetPath(task, 0);
  const file = assetPath(task, 1);
  expect(readFileSync(join(folder, "index.html"), "utf8")).toBe("hello");
  expect([statSync(join(folder, "cache")).isDirectory(), statSync(join(folder, "get/site.tar")).size]).toEqual([true, 0]);
  expect([statSync(file).mode & 0o777, readFileSync(file).equals(readFileSync(archive))]).toEqual([0o755, true]);
  expect(taskOptions(task, noInputs).at(-1)).toMatch(/site.tar",ro=true,relabel=private,U=true$/);
  expect(taskOptions(task, noInputs)).toContain(`--mount=type=bind,"source=${folder}","target=/www",ro=true,relabel=private`);
});

it("the cause of a failed start comes without the container's id", () => {
  const cause = "crun: executable file `/app/webb` not found in $PATH";
  expect(withoutContainerId(`unable to start container ${"eb".repeat(32)}: ${cause}`)).toBe(cause);
});
