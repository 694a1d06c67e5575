import { chownSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { removeAllBeside, type Beside, type BesideRequest } from "../runtime/beside.ts";
import { Runtimes } from "../runtime/list.ts";
import { dataDirOf, disposeTask, taskOf } from "../runtime/testing/task.ts";
import { besideOn } from "./beside-inputs.ts";

const isRoot = process.getuid?.() === 0;

function arrange() {
  const service = taskOf({
    command: ["server", "-D", "${volumes:data}/pg"],
    references: true,
    environment: { PASSWORD: "${secrets:shop/password}", REMOVED: "${secrets:shop/removed}" },
    volumes: [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" }],
  });
  const dataDir = dataDirOf(service);
  const stage = join(dataDir, "stage");
  mkdirSync(stage);
  const open = besideOn({
    dataDir,
    runtimes: new Runtimes(dataDir),
    fetchArtifact: () => Promise.reject(new Error("it has no artifact")),
    fetchSecrets: async (paths) =>
      paths.map((path) =>
        path === "shop/removed" ? { fault: "there is none", isOutage: false } : { value: btoa("it's secret") },
      ),
  });
  onTestFinished(() => removeAllBeside(dataDir, new Runtimes(dataDir)).then(() => disposeTask(service)));
  const request = { name: "stage", service, folders: { data: stage }, signal: new AbortController().signal };
  return { dataDir, stage, open: (changes: Partial<BesideRequest> = {}) => open({ ...request, ...changes }) };
}

const run = async (beside: Beside, script: string): Promise<string> => text((await beside.exec(["sh", "-c", script])).stdout);

it("a program has the service's variables, and the folder in place of the volume", async () => {
  const { open, stage } = arrange();
  const beside = await open();
  await run(beside, 'echo "$PASSWORD" >data/written');
  expect(readFileSync(join(stage, "written"), "utf8")).toBe("it's secret\n");
  expect(beside.environment["REMOVED"]).toBe("");
  expect(beside.command).toEqual(["server", "-D", `${beside.paths["data"]}/pg`]);
});

it.runIf(isRoot)("it runs as the given user, without a network", async () => {
  const { open, stage } = arrange();
  chownSync(stage, 4_242, 4_242);
  const beside = await open({ user: { uid: 4_242, gid: 4_242 } });
  expect(await run(beside, `touch ${beside.paths["data"]}/written; grep -c : /proc/net/dev`)).toBe("1\n");
  expect(statSync(join(stage, "written")).uid).toBe(4_242);
});

async function startServer(beside: Beside) {
  const server = await beside.exec(["sh", "-c", "echo ready; exec sleep 100"]);
  await new Promise((resolve) => server.stdout.once("data", resolve));
  return server;
}

it("a second one of the same name ends the first", async () => {
  const { open } = arrange();
  const first = await open();
  const server = await startServer(first);
  const second = await open();
  expect(await server.exited).toBe(137);
  await first.close();
  expect(await run(second, "echo alive")).toBe("alive\n");
});

it("the next agent ends what a dead one has left", async () => {
  const { open, dataDir } = arrange();
  const server = await startServer(await open());
  await removeAllBeside(dataDir, new Runtimes(dataDir));
  expect(await server.exited).toBe(137);
  expect(readdirSync(join(dataDir, "beside"))).toEqual([]);
});
