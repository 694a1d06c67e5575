/** An operator takes fake hosts through their lives, on a real cluster. The rules themselves are tested in core/src/metal/machine. */
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { aDisk, anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import type { MachineDetail, MachineShown } from "@aether/core/internal/metal/machine/shapes";
import type { Agent } from "@aether/node/internal/agent/agent";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { FakeRedfish } from "@aether/node/internal/fencing/devices/redfish/testing/fake-redfish";
import { bootFakeInstaller, type FakeBoot, type FakeBox } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { bootFakeSystem } from "@aether/node/internal/metal/installs/testing/fake-system";
import { workerClass } from "@aether/node/internal/metal/installs/testing/worker-fleet";
import { clientOf } from "../../base/context/api.ts";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { Operator } from "../../testing/operator.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[security]\ncluster_secret = "\${secrets:metal}"\n`;
const fleet = `${workerClass}
[rules.lab]
match = { serial = "<glob> LAB-*" }
class = "worker"
name = "worker-{n}"
[rules.large]
priority = 10
match = { memory = ">= 64" }
class = "worker"
`;
const patiently = { timeout: 60_000, interval: 100 };

describe("aether machine", { timeout: 120_000 }, () => {
  const operator = new Operator("metal", toml);
  const bmc = new FakeRedfish();
  const stopping = new AbortController();
  operator.env["AETHER_SECRET_METAL"] = "5f0c1e7a9b3d48c2a6e0f4b8d2c6a1e3";
  const used = aDisk({
    serial: "OLD-2",
    content: { state: "data", table: "gpt", signatures: [{ partition: 1, type: "ext4", label: "photos" }] },
  });
  const boxes: readonly [FakeBox, FakeBox] = [{ facts: anInventory(1) }, { facts: anInventory(2, { disks: [used] }) }];
  const agents: Agent[] = [];
  let [image, connection] = [] as unknown as [FakeBoot, Connection];

  const json = <A>(line: string): Promise<A> => operator.json<A>(...line.split(" "));
  const says = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const file = (name: string, text: string): string => {
    writeFileSync(join(operator.folder, name), text);
    return join(operator.folder, name);
  };
  const phaseOf = (name: string) =>
    connection.api.call<MachineDetail>("GET", apiPaths.machines.get(name)).then(({ phase }) => phase, String);
  /** The image, and then whatever is on its disk. */
  const switchOn = (box: FakeBox): void =>
    void bootFakeInstaller(box, image).then(
      () => box.system && agents.push(bootFakeSystem(box, image.addresses)),
      () => undefined,
    );

  beforeAll(async () => {
    await says(`cluster bootstrap --config ${operator.file}`);
    await says(`artifact upload ${file("system.tar", "no system")} --name debian --version 12`);
    await says(`apply ${file("fleet.toml", fleet)} --yes`);
    const context = chooseContext(await readContexts(operator.home), "metal", undefined);
    connection = await connectContext(context);
    const token = makeToken(context.cluster.id, (await readCredentials(context)).ca);
    await connection.api.call("POST", apiPaths.imageTokens.create, { body: { hash: token.hash } });
    image = { addresses: context.endpoints, token: token.text, signal: stopping.signal };
    await bmc.listen();
  }, 120_000);
  afterAll(async () => {
    stopping.abort();
    for (const agent of agents) agent.stop();
    connection?.close();
    bmc.close();
    await operator.dispose();
  });

  it("shows what each new box waits for, and why it got its class", async () => {
    for (const [at, box] of boxes.entries()) {
      switchOn(box);
      await expect.poll(() => phaseOf(`worker-${at + 1}`), patiently).toBe("commissioned");
    }
    expect(await says("machine list")).toMatch(
      /m-000001 +worker-1 +commissioned[^]*next: aether machine approve m-000001\nnext: aether machine install m-000002/,
    );
    expect(await says("fleet enrollment explain worker-1")).toMatch(
      /rule large .* does not match\n +NO +memory[^]*rule lab .* wins[^]*NO +\/dev\/sdb/,
    );
    expect(await says("fleet enrollment list")).toMatch(/^large +10 .* 0 .*\nlab +0 .* 2 .*LAB-\*/m);
  });

  it("boots a machine that has no node by its BMC, and ejects the image when it is active", async () => {
    await says("node power worker-1 on", exit.rejected);
    await says(`secret set bmc/password @${file("password", bmc.password)}`);
    const levels = Object.entries({ type: "redfish", ...bmc.access }).map(([key, value]) => `${key} = "${value}"\n`);
    expect(await says(`machine bmc worker-1 ${file("bmc.toml", `[[levels]]\n${levels.join("")}`)}`)).toContain("reads on");
    await says("node power worker-1 boot --boot-source http://images.example/aether.iso --yes");
    expect(await says("machine approve worker-1")).toMatch(/step write-system[^]*active/);
    await expect.poll(() => bmc.orders.slice(2), patiently).toEqual(["Once Cd", "On", "eject CD1"]);
    expect(await json("fence levels worker-1")).toMatchObject({ levels: [{ type: "redfish" }] });
    expect(await says("node power m-000001 status")).toContain("power of worker-1");
    // Under the machine's id a request would pass by the node's fence.
    const pastTheNode = clientOf(connection.api).power.set("m-000001", { body: { action: "off" } });
    await expect(pastTheNode).rejects.toThrow("it is the machine of node worker-1");
  });

  it("wipes data only after it has shown it, and with consent", async () => {
    expect(await says("machine approve worker-2", exit.rejected)).toContain("aether machine install m-000002");
    expect(await says("machine install worker-2", exit.rejected)).toMatch(
      /serial:OLD-2, gpt, ext4 "photos".*HOLDS DATA[^]*--consent-wipe/,
    );
    expect(boxes[1].facts.disks).toEqual([used]);
    expect(await json("machine install worker-2 --consent-wipe")).toMatchObject({ phase: "active", node: "worker-2" });
  });

  it("shows changed hardware, drains by the machine's name, and has it all in the history", async () => {
    boxes[0].facts = { ...boxes[0].facts, memoryBytes: 4 * 2 ** 30 };
    agents[0]?.report();
    expect(await says("machine inspect m-000001")).toContain("memory     4 GiB");
    expect(await says("machine inventory m-000001 --against 1")).toContain("! memory: 8 GiB -> 4 GiB");
    await says("node drain m-000001 --reason memory");
    expect(await says("machine show worker-1")).toMatch(
      /waits for +the end of its maintenance[^]*next +aether node undrain worker-1/,
    );
    expect(await says("machine history worker-1")).toMatch(/discovered[^]*\+\d.* installing +attempt 1 begun[^]*draining/);
  });

  it("follows a retirement to its end", async () => {
    expect(await says("machine retire worker-2 --keep-disks --reason sold")).toContain("is retired");
    expect((await json<{ machines: MachineShown[] }>("machine list --phase retired")).machines).toMatchObject([
      { name: "m-000002" },
    ]);
  });

  it("takes requests back, reinstalls a machine that has failed, and forgets a retired one", async () => {
    await says("node undrain worker-1");
    expect(await json("machine release worker-1 --consent-wipe --detach")).toMatchObject({ request: { purpose: "release" } });
    expect(await json("machine cancel worker-1")).toMatchObject({ phase: "active", request: null });
    expect(await json("machine rescue worker-1 --detach")).toMatchObject({ request: { purpose: "rescue" } });
    const { system } = await json<MachineDetail>("machine rescue worker-1 --end");
    expect(await json("machine fail worker-1 --reason fan")).toMatchObject({ phase: "failed", failure: { evidence: "fan" } });
    await says("machine reinstall worker-1 --consent-wipe --detach");
    agents[0]?.stop();
    switchOn(boxes[0]);
    await expect.poll(() => phaseOf("worker-1"), patiently).toBe("active");
    expect(boxes[0].system?.file.plan).not.toBe(system?.plan);
    expect(await says("machine forget m-000002")).toContain("is forgotten");
  });

  it("adopts a running node with the facts that its agent reads", async () => {
    const { token } = await json<{ token: string }>("agent token create --name box7");
    const env = {
      AETHER_JOIN: image.addresses.join(","),
      AETHER_TOKEN: token,
      AETHER_DNS_UPSTREAM: "none",
      AETHER_REBOOT: "off",
    };
    const words = [join(dirname(builtCommand), "aetherd.js"), "agent", "--data-dir", join(operator.folder, "box7")];
    const box = spawn(process.execPath, words, { env: { ...env, NODE_COMPILE_CACHE: compileCache }, stdio: "ignore" });
    onTestFinished(() => void box.kill("SIGKILL"));
    await expect
      .poll(() => connection.api.call("GET", apiPaths.nodes.get("box7")).catch(String), patiently)
      .toMatchObject({ duty: "on-duty" });
    expect(await json("machine adopt box7")).toMatchObject({
      name: "box7",
      phase: "active",
      inventory: { version: 1 },
      plan: null,
    });
    expect(await says("__complete machine")).toMatch(/^box7$/m);
  });
});
