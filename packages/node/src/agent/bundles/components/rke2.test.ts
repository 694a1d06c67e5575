import { mkdirSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { fetchRke2Inputs } from "../rke2-inputs.ts";
import { makeFakeRoot, signedBundle } from "../testing/fake-root.ts";
import { addRke2, type Rke2Network } from "../testing/fake-services.ts";

const config = { cni: ["multus", "canal"], "write-kubeconfig-mode": "0640", "node-label": ['note=a: "b" #c'] };
const bundle = (version = "v1.35.3+rke2r3", sequence = 1) =>
  signedBundle({
    sequence,
    components: [
      {
        kind: "rke2",
        settings: { version, config },
        files: { "release/bin/rke2": version, "images/rke2-images.linux-amd64.tar.zst": "images" },
      },
    ],
  });

const serverToken = "token-of-the-servers";
const agentToken = "token-of-the-agents";
const url = "https://core-1:9345";
const running = (): Rke2Network => new Map([[url, { server: serverToken, agent: agentToken }]]);

function makeHost(name: string, network: Rke2Network) {
  const host = makeFakeRoot();
  return { ...host, rke2: addRke2(host, name, network) };
}

/** What the cluster hands to a node with this part. */
async function inputsOf(mode: string, server: string | null) {
  const secrets: Record<string, string> = { "rke2/core/token": `${serverToken}\n`, "rke2/core/agent-token": agentToken };
  const found = await fetchRke2Inputs(
    { things: { "rke2-node/any": { cluster: "core", mode, server } } },
    (paths) => Promise.resolve(paths.map((path) => ({ value: btoa(secrets[path]!) }))),
    new AbortController().signal,
  );
  return "inputs" in found ? found.inputs : { waiting: found.waiting };
}

it("one bundle makes a first server, a further server and an agent from the cluster's inputs, and shows no token", async () => {
  const network: Rke2Network = new Map();
  expect(await inputsOf("agent", null)).toEqual({ waiting: "no server of the RKE2 cluster core is installed yet" });
  for (const [name, mode, unit] of [
    ["core-1", "first-server", "server"],
    ["core-2", "server", "server"],
    ["gnb-1", "agent", "agent"],
  ] as const) {
    const host = makeHost(name, network);
    const inputs = await inputsOf(mode, mode === "first-server" ? null : url);
    expect([await host.launch("install", bundle(), { inputs }), host.rke2.refusal]).toMatchObject([{ outcome: "changed" }, ""]);
    expect([...host.rke2.running]).toEqual([`rke2-${unit}.service`]);
    expect(statSync(join(host.root, "etc/rancher/rke2/token")).mode & 0o777).toBe(0o600);
    expect(host.read("/etc/rancher/rke2/token")).toBe(`${unit === "agent" ? agentToken : serverToken}\n`);
    expect(JSON.stringify([host.calls, host.events])).not.toContain("token-of-the");
    expect(await host.launch("install", bundle())).toMatchObject({ outcome: "unchanged" });
  }
  expect(network.get("https://core-2:9345")).toEqual({ server: serverToken, agent: agentToken });
});

it.each([
  [{}, "part in the RKE2 cluster is not known"],
  [{ "rke2-mode": "agent", "rke2-token": agentToken }, "needs the URL of a server"],
  [{ "rke2-mode": "agent", "rke2-token": agentToken, "rke2-server": `${url}\ndebug: true` }, "needs the URL of a server"],
  [{ "rke2-mode": "server", "rke2-server": url }, "needs the cluster's token"],
  [{ "rke2-mode": "first-server", "rke2-server": url }, "joins no other server"],
])("the inputs %j are refused before anything changes", async (inputs, why) => {
  const { outcome, error } = await makeHost("core-2", running()).launch("install", bundle(), { inputs });
  expect([outcome, error?.message]).toEqual(["refused", expect.stringContaining(why)]);
});

it("an agent's token makes no server; the right token then does, and the host cannot become the first", async () => {
  const host = makeHost("core-2", running());
  const install = (token: string, mode = "server") =>
    host.launch("install", bundle(), { inputs: { "rke2-mode": mode, "rke2-server": url, "rke2-token": token } });
  expect([(await install(agentToken)).outcome, host.rke2.refusal]).toEqual(["failed", "wrong token"]);
  expect((await install(serverToken)).outcome).toBe("changed");
  for (const mode of ["first-server", "agent"])
    expect((await install(serverToken, mode)).error?.message).toContain(`cannot become ${mode}`);
});

it("an upgrade restarts RKE2 and skips no minor version; a node that is not Ready, or runs a replaced program, has drifted", async () => {
  const host = makeHost("core-1", new Map());
  await host.launch("install", bundle(), { inputs: { "rke2-mode": "first-server" } });
  expect((await host.launch("upgrade", bundle("v1.37.0+rke2r1", 2))).error?.message).toContain("cannot go from v1.35.3");
  const { steps } = await host.launch("upgrade", bundle("v1.36.0+rke2r1", 2));
  expect([host.rke2.starts.length, steps.flatMap(({ noWayBack }) => noWayBack ?? [])]).toEqual([
    2,
    [expect.stringContaining("cannot go back")],
  ]);
  host.rke2.isReady = false;
  expect(await host.launch("check")).toMatchObject({ outcome: "drifted", steps: [{ text: expect.stringContaining("Ready") }] });
  mkdirSync(join(host.root, "proc/7"), { recursive: true });
  symlinkSync("/usr/local/bin/rke2 (deleted)", join(host.root, "proc/7/exe"));
  expect((await host.launch("check")).steps[0]?.text).toContain("restart it");
  rmSync(join(host.root, "var/lib/rancher"), { recursive: true });
  expect((await host.launch("repair")).error?.message).toContain("would start a second cluster");
});
