import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { FilePlan, FileRequest } from "@aether/core/internal/sources/file/routes";
import { ApplyBench, blueprintText, workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import { fileHandlers } from "./file-handlers.ts";
import { planFile, type FilePlanParts } from "./plan-file.ts";

const logins = new Map<string, string>();

async function plan(text: string, more: Partial<FileRequest> = {}, bench = new ApplyBench(), caller: Identity = operator) {
  const parts = {
    store: { world: bench.world, applied: 1, pinWorld: () => ({ world: bench.world, [Symbol.dispose]: () => undefined }) },
    gateway: { barrier: async () => 1 },
    clock: () => bench.now,
    agents: { ask: async () => [] },
    secrets: {
      keyring: async () => [],
      forAgent: async (asked: { path: string }[]) =>
        asked.flatMap(({ path }) => logins.get(path) ?? []).map((login) => ({ value: btoa(login) })),
    },
  };
  return (await planFile(parts as unknown as FilePlanParts, { name: "web.toml", text, ...more }, caller)) as FilePlan;
}

const faultsOf = ({ faults }: FilePlan) => faults.map(({ line, message }) => `${line}: ${message}`);

it("a file gets neither the member's variables nor its files", async () => {
  expect(faultsOf(await plan(workloadText('environment = { A = "${env:PATH}" }')))).toEqual([
    expect.stringContaining("is not set"),
  ]);
  const included = workloadText(`files = [{ path = "a", source = ${JSON.stringify(import.meta.filename)} }]`);
  expect(faultsOf(await plan(included))).toEqual([expect.stringContaining("there is no such file")]);
  const built = await plan('name = "a"\n[build]\ncontext = "."', { beside: { ".": { type: "folder" } } });
  expect(faultsOf(built)).toEqual([expect.stringContaining("runs no [build]")]);
});

it("the member asks for what the file names, and plans once it has that", async () => {
  const text = workloadText('artifact = "./app"\nenv_file = "a.env"');
  const content = Buffer.from("\uFEFFA=1\r\n").toString("base64");
  const beside = { "./app": { type: "folder" }, "a.env": { type: "file", content } } as const;
  expect(await plan(text, { beside: {} })).toMatchObject({
    faults: [],
    needs: [
      { path: "a.env", what: "content" },
      { path: "./app", what: "type" },
    ],
  });
  expect(await plan(text, { beside, check: true })).toMatchObject({ needs: [], faults: [], plan: null });
  expect(await plan(text, { beside })).toMatchObject({ needs: [{ path: "./app", what: "artifact" }], plan: null });
  const artifact = { digest: `sha256:${"a".repeat(64)}`, name: "app.folder.tar" };
  const made = await plan(text, { beside: { ...beside, "./app": { type: "folder", artifact } } });
  expect(made).toMatchObject({ faults: [], plan: { objects: [{ spec: { template: { artifact, environment: { A: "1" } } } }] } });
});

it("a missing artifact of a slice, or of a job beside slices, is shown at its own line", async () => {
  const text = (second: string, job: string) =>
    `id = "org.example:shop:1"\n[[slices]]\nartifact = "org.example:app:1"\n[[slices]]\nname = "b"\nartifact = "${second}"\n` +
    `[[jobs]]\nname = "c"\nbefore = ["b"]\nartifact = "${job}"\n`;
  expect(faultsOf(await plan(text("gone:1", "app:1")))).toEqual([expect.stringMatching(/^6: .*gone/)]);
  expect(faultsOf(await plan(text("app:1", "gone:1")))).toEqual([expect.stringMatching(/^10: .*gone/)]);
});

it("a short file cannot make the member build a huge text", async () => {
  const repeated = workloadText(`environment = { A = "${"${env:A}".repeat(20_000)}" }`);
  expect(faultsOf(await plan(repeated, { env: { A: "a".repeat(4_096) } }))).toEqual([expect.stringContaining("too often")]);
  const lines = [`A=${"a".repeat(30_000)}`, ...Array.from({ length: 5_000 }, (_, at) => `B${at}=$A`)];
  const beside = { "a.env": { type: "file", content: Buffer.from(lines.join("\n")).toString("base64") } } as const;
  expect(faultsOf(await plan(workloadText('env_file = "a.env"'), { beside }))).toEqual([expect.stringContaining("in all")]);
});

it("variables count for each service that reads them", async () => {
  const variables = (value: string) => Array.from({ length: 1_000 }, (_, at) => `A${at}=${value}\n`).join("");
  const services = (count: number, more = "") =>
    Array.from({ length: count }, (_, at) => `[[services]]\nname = "s${at}"\nartifact = "app:1"\n${more}\n`).join("");
  const check = async (text: string, more: Partial<FileRequest> = {}) =>
    faultsOf(await plan(`name = "shop"\n${text}`, { check: true, ...more }));
  const tooMany = [expect.stringContaining("more than 10000 values")];
  expect(await check(`${services(2)}[environment]\n${variables('"1"')}`)).toEqual([]);
  expect(await check(`${services(32)}[environment]\n${variables("1")}`)).toEqual(tooMany);
  expect(await check(`${services(32)}[stages.big.environment]\n${variables("1")}`, { stage: "big" })).toEqual(tooMany);
  expect(await check(`${services(32)}[environment]\nA = "${"${env:B}".repeat(1_000)}"`)).toEqual(tooMany);
  const beside = { "a.env": { type: "file", content: btoa(variables("1")) }, "app:1": { type: "none" } } as const;
  expect(await check(services(32, 'env_file = "a.env"'), { beside })).toContainEqual(expect.stringContaining("too large in all"));
});

it("a tenant has only a few plans under way", async () => {
  const { serve } = fileHandlers.find(({ route }) => route.path === "/v1/files/plan")!;
  const parts = { store: { world: new ApplyBench().world, applied: 1 } } as unknown as FilePlanParts;
  const payload = { name: "web.toml", text: workloadText(""), check: true };
  const ask = async (name: string) =>
    ((await serve(parts, { payload, caller: { name, role: "operator" } } as never)) as { reason?: string }).reason ?? "ok";
  const answers = await Promise.all([...Array.from({ length: 9 }, () => "ann@shop"), "bob@rival"].map(ask));
  expect([...answers.slice(7), await ask("ann@shop")]).toEqual(["ok", "too_many", "ok", "ok"]);
});

it("an operator's file reaches the member's own machine only with a stored login", async () => {
  let connections = 0;
  const server = createServer((socket) => void (connections++, socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const text = `image = "127.0.0.1:${port}/a:1"`;
  expect([faultsOf(await plan(text)), connections]).toEqual([[expect.stringContaining("only with a stored login")], 0]);
  logins.set(`registries/127.0.0.1_${port}`, "ann:secret");
  await plan(text);
  expect(connections).toBeGreaterThan(0);
});

it("an artifact that the cluster lacks is a fault at its line", async () => {
  const text = `${blueprintText("shop", 'artifact = "app:1"')}[[services]]\nname = "b"\nartifact = "app:9"`;
  expect(faultsOf(await plan(text, { check: true }))).toEqual(['8: there is no artifact "app:9"']);
});

it("a tenant's file does not choose where the member connects", async () => {
  const as = (image: string) => plan(`image = "${image}"`, { check: true }, undefined, { name: "ann@shop", role: "operator" });
  expect(faultsOf(await as("127.0.0.1:1/a:1"))).toEqual([expect.stringContaining("no registry on its own machine")]);
  for (const host of ["registry.invalid", "ghcr.io.invalid", "ghcr.io:8443"])
    expect(faultsOf(await as(`${host}/a:1`)), host).toEqual([expect.stringContaining("only if an operator")]);
  // A check makes no connection.
  for (const image of ["docker.io/library/nginx:1", "index.docker.io/a/b", "GHCR.io/a/b:1"])
    expect(faultsOf(await as(image)), image).toEqual([]);
  expect(faultsOf(await as(`registry.invalid/a@sha256:${"a".repeat(64)}`))).toEqual([]);
});

it("a plan tells of a secret that is missing", async () => {
  const { notes } = await plan(workloadText('environment = { A = "${secrets:shop/db}" }'));
  expect(notes).toEqual([expect.stringContaining("no secret shop/db")]);
});
