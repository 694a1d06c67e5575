/** What a container writes outside its volumes, and what the dashboard shows of one, under each real engine. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { chromiumPath, openBrowser } from "../delivery/deploy/testing/browser.ts";
import { Tab } from "../monitoring/dashboard-page/testing/tab.ts";
import { machineAddress, ProbeMachine } from "./testing/probe/machine.ts";
import { formCluster } from "./testing/probe/under-aether.ts";
import { eventually, forgetNetworkScript } from "./testing/rented/compose-cluster.ts";

const obstacle = labObstacle() ?? (hasRegistry() ? null : "it needs docker-registry");
const hasBrowser = chromiumPath !== undefined;
const inTurn = { concurrent: false, timeout: 300_000 };

/** Each start adds a line to a file of the container's own layer, and to one in the image's VOLUME. */
const program = `for file in /starts /data/starts; do echo $WORD >>$file; done
trap 'exit 0' TERM; trap 'exit 1' USR1; while :; do busybox sleep 600 & wait $!; done`;

const fileWith = (memory: string): string => `name = "notes"
image = "docker.io/library/probe:settings"
command = ["sh", "-c", ${JSON.stringify(program)}]
user = "0"
require_volumes = false
cpu = 0.1
memory = "${memory}"
environment = { WORD = "\${secrets:notes/word}" }
ports = [{ name = "http", to = 8000 }]`;

/** The image has a file in /data. */
const idleFile = `name = "idle"
image = "docker.io/library/probe:settings"
command = ["sh", "-c", "trap 'exit 0' TERM; busybox sleep 9999 & wait"]
user = "0"
cpu = 0.1
memory = "32MiB"
ports = [{ name = "http", to = 8000 }]
volumes = [{ name = "image-data", path = "/data", fill = "image" }]`;

/** It counts its starts in its volume, and serves that count as soon as there is no file /data/hold. */
const countingServer = `echo >>/data/starts; echo "start number $(busybox wc -l </data/starts)" | busybox tee /data/index.html
trap 'exit 0' INT TERM; while [ -e /data/hold ]; do busybox sleep 1; done; busybox httpd -f -p 8000 -h /data & wait`;

const diaryBlueprint = `name = "diary"
[deployment]
healthy_for = "3s"
[[services]]
name = "web"
image = "docker.io/library/probe:latest"
command = ["sh", "-c", ${JSON.stringify(countingServer)}]
cpu = 0.1
memory = "32MiB"
ports = [{ name = "http", to = 8000 }]
volumes = [{ name = "data", path = "/data", size = "16MiB" }]
routes = [{ path = "/" }]`;

describe.skipIf(obstacle !== null).concurrent.each(["podman", "docker"] as const)("a container under %s", (engine) => {
  let machine: ProbeMachine;
  const aether = (line: string): Promise<string> => machine.rented.aether(line);
  const run = (memory: string): Promise<string> => aether(`run ${machine.rented.writeFile("notes.toml", fileWith(memory))}`);
  const setWord = (word: string): Promise<string> => aether(`secret set notes/word @${machine.rented.writeFile("word", word)}`);
  const listContainers = () => machine.run(`${engine} ps --all --format '{{.Names}}' | grep notes | grep -v -- '-network$' || :`);

  async function expectStarts(...words: readonly string[]): Promise<void> {
    const read = async () => (await aether("exec notes -- busybox cat /starts /data/starts")).trim().split("\n");
    await eventually(async () => expect(await read()).toEqual([...words, ...words]), 60_000);
    expect((await listContainers()).trim().split("\n")).toHaveLength(1);
  }

  beforeAll(async () => {
    machine = await ProbeMachine.open(engine);
    await formCluster(machine, engine);
    await setWord("one");
    await run("32MiB");
    await expectStarts("one");
  }, 900_000);
  afterAll(() => machine.rented.close());

  it("keeps its files over a crash", inTurn, async () => {
    await machine.rented.operator.run("exec", "notes", "--", "busybox", "kill", "-USR1", "1");
    await expectStarts("one", "one");
  });

  it("keeps them over the restart that gives it a changed secret", inTurn, async () => {
    await setWord("two");
    await expectStarts("one", "one", "two");
  });

  it("keeps them over a stop, while the agent restarts", inTurn, async () => {
    await aether("workload stop notes");
    await machine.run("systemctl restart aetherd-agent");
    await aether("workload start notes");
    await expectStarts("one", "one", "two", "two");
  });

  it("keeps them over a power cut", inTurn, async () => {
    const { lab } = machine.rented;
    await lab.powerOff("alpha");
    await lab.sh(forgetNetworkScript("alpha"));
    await lab.powerOn("alpha");
    await expectStarts("one", "one", "two", "two", "two");
  });

  it("begins from its image when its spec changes", inTurn, async () => {
    await run("48MiB");
    await expectStarts("two");
  });

  it("leaves nothing when it is removed, also if it was stopped", inTurn, async () => {
    await aether("workload stop notes");
    await aether("workload remove notes");
    await eventually(async () => expect(await listContainers()).toBe(""), 30_000);
    expect(await machine.run(`${engine} volume ls --quiet`)).toBe("");
  });

  it("has an empty volume for its image's VOLUME, until it writes there", inTurn, async () => {
    const readVolume = () => machine.rented.operator.json<VolumeShown>("volume", "show", "idle.0.image-data");
    await aether(`run ${machine.rented.writeFile("idle.toml", idleFile)}`);
    await eventually(async () => expect((await readVolume()).isEmpty).toBe(true), 120_000);
    await aether("exec idle -- busybox touch /data/first");
    await eventually(async () => expect((await readVolume()).isEmpty).toBeUndefined(), 30_000);
  });

  it.skipIf(!hasBrowser)("shows its log and its restart in the dashboard", inTurn, async ({ onTestFinished }) => {
    const { lab, operator } = machine.rented;
    await aether(`deploy ${machine.rented.writeFile("diary.toml", diaryBlueprint)} --wait`);
    const forwarder = operator.begin(["dashboard", "--forward", "--print"]);
    onTestFinished(() => void forwarder.process.kill("SIGKILL"));
    await forwarder.sees("until Ctrl-C");
    lab.wrap("chromium", [chromiumPath!]);
    const browser = (await openBrowser(join(lab.bin, "chromium")))!;
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, forwarder.stdout().trim());
    await tab.sees("diary", tab.region("Applications"));

    const details = await tab.another("#/workloads/web");
    const log = details.page.getByRole("log");
    await details.sees("container service");
    await details.sees("library/probe", details.region("Definition"));
    await details.sees("start number 1", log);

    await aether("exec diary/web -- busybox touch /data/hold");
    await tab.goTo("#/applications/diary");
    await tab.button("Restart…").first().click();
    await tab.confirm("Restart");
    await details.sees("start number 2", log);
    const act = tab.page.locator(".act").filter({ hasText: "Restart of web" });
    await tab.sees("is under way", act);

    await aether("exec diary/web -- busybox rm /data/hold");
    await act.waitFor({ state: "detached" });
    await tab.sees("serves", tab.page.locator(".heading > .status"));
    expect(await lab.sh(`curl --silent --max-time 20 ${machineAddress}`)).toBe("start number 2\n");
    expect([...tab.faults, ...details.faults]).toEqual([]);
  });
});
