/** What scripts/build/packed-parts.ts compresses into aetherd.js, where no type check sees it. */
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { builtDaemon } from "../testing/cluster-harness.ts";

const MiB = 2 ** 20;
const folder = mkdtempSync(join(tmpdir(), "aether-parts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const runNode = (...args: string[]) => spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8", timeout: 100_000 });

it.each([
  ["agent", "--data-dir"],
  ["bundle", "stage"],
])("aetherd.js is the program %s without any file beside it", { timeout: 120_000 }, (program, word) => {
  copyFileSync(builtDaemon, join(folder, "aetherd.mjs"));
  expect(runNode("aetherd.mjs", program, "--help")).toMatchObject({
    status: 0,
    stderr: "",
    stdout: expect.stringContaining(word) as string,
  });
});

/** By the end of a part's path: statements that use its exports, `part`, and return "works". */
const uses: Readonly<Record<string, string>> = {
  "@peculiar/x509": `
    const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
    const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
    const made = await part.X509CertificateGenerator.createSelfSigned({ name: "CN=works", keys, signingAlgorithm: algorithm });
    return new part.X509Certificate(made.toString()).subject.slice(3);`,
  "age-encryption": `
    const identity = await part.generateIdentity(), encrypter = new part.Encrypter(), decrypter = new part.Decrypter();
    encrypter.addRecipient(await part.identityToRecipient(identity));
    decrypter.addIdentity(identity);
    return decrypter.decrypt(await encrypter.encrypt("works"), "text");`,
  jose: `
    const key = new Uint8Array(32), token = await new part.SignJWT({ sub: "works" }).setProtectedHeader({ alg: "HS256" }).sign(key);
    return (await part.jwtVerify(token, key)).payload.sub;`,
  nodemailer: `
    const sent = await part.createTransport({ streamTransport: true, buffer: true }).sendMail({ to: "a@example.org", subject: "works" });
    return /Subject: (\\w+)/.exec(sent.message)[1];`,
  undici: `
    const server = require("node:http").createServer((_, res) => res.end("works"));
    await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
    return (await new part.Client("http://127.0.0.1:" + server.address().port).request({ method: "GET", path: "/" })).body.text();`,
  yaml: `return part.parseDocument("key: works").get("key");`,
  "dashboard-page/bundle.ts": `return (await part.bundlePage()).texts["index.html"].includes("</head>") && "works";`,
};

it("each library, and the dashboard's page, works once it is unpacked", { timeout: 120_000 }, () => {
  const text = readFileSync(builtDaemon, "utf8");
  const loaderOf = (path: string) => new RegExp(String.raw`(\w+)=__commonJS\(\{\n"[^"]*${path}"`).exec(text)?.[1];
  const calls = Object.entries(uses).map(
    ([path, use]) => `console.log(await (async (part) => { ${use} })(${loaderOf(path)}()));`,
  );
  writeFileSync(join(folder, "uses.mjs"), `${text}\n${loaderOf("Reflect.js")}();${calls.join("\n")}process.exit();`);
  const { stdout, stderr } = runNode("uses.mjs", "--version");
  expect(stderr).toBe("");
  expect(stdout.trim().split("\n").slice(1)).toEqual(calls.map(() => "works"));
});

/** Loads the member's modules, and prints its heap and the parts that have been unpacked. */
const probe = `
const vm = process.getBuiltinModule("vm"), { compileFunction } = vm, parts = [];
vm.compileFunction = (source, names, options) => (parts.push(options.filename.split("#")[1]), compileFunction(source, names, options));
process.getBuiltinModule("module").syncBuiltinESMExports();
process.on("exit", () => (gc(), console.error(JSON.stringify({ parts, heapBytes: process.memoryUsage().heapUsed }))));`;

it("a member's start unpacks no part, and its code and schemas stay small", { timeout: 120_000 }, () => {
  const measure = (...args: string[]) =>
    JSON.parse(
      runNode("--expose-gc", "--import", `data:text/javascript,${encodeURIComponent(probe)}`, builtDaemon, ...args).stderr,
    ) as {
      readonly parts: readonly string[];
      readonly heapBytes: number;
    };
  expect(measure("bundle", "--help").parts).toEqual(["host-programs"]);
  const { parts, heapBytes } = measure("--release");
  expect(parts).toEqual([]);
  expect(heapBytes / MiB).toBeLessThan(27);
  expect(readFileSync(builtDaemon).length / MiB).toBeLessThan(8.5);
});
