import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { secretResolver, type SecretPlaces } from "./lookup.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-secrets-"));
afterAll(() => rmSync(folder, { recursive: true }));

function put(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), content);
}
const resolve = (path: string, places: Partial<SecretPlaces> = {}) =>
  secretResolver(
    { member: "n2", env: {}, folder, configuration: {}, fromStore: async () => undefined, ...places },
    "switch",
  )(`\${secrets:${path}}`);
const fromStore = async () => "stored";

it("the variable comes before the file, and the file before the cloud's store", async () => {
  expect(await resolve("bmc/a", { fromStore })).toBe("stored");
  put("bmc/a", "filed\n");
  expect(await resolve("bmc/a", { fromStore })).toBe("filed");
  expect(await resolve("bmc/a", { fromStore, env: { AETHER_SECRET_BMC_A: "set" } })).toBe("set");
  expect(await resolve("bmc/a@2", { fromStore })).toBe("stored");
});

it.each(["utf8", "utf16le"] as const)(
  "a file in %s loses its byte-order mark and its last line end, and nothing else",
  async (encoding) => {
    put("pdu/b", Buffer.from("\uFEFF pä$&${x} \r\n", encoding));
    expect(await resolve("pdu/b")).toBe(" pä$&${x} ");
  },
);

it("a field of a JSON file is taken, and a missing one is named", async () => {
  put("chassis/c", '{"password": "open"}');
  expect(await resolve("chassis/c#password")).toBe("open");
  await expect(resolve("chassis/c#pin")).rejects.toThrow(/on member n2, .*no JSON with that field/);
});

it("a miss names the member, the file and the store's answer", async () => {
  await expect(resolve("bmc/none", { fromStore: () => Promise.reject(new Error("At aws: denied")) })).rejects.toThrow(
    `member n2 does not have \${secrets:bmc/none}: write it to ${folder}/bmc/none there, and on the other members, ` +
      "or run: aether secret set bmc/none -. At aws: denied",
  );
});

it.each(["cluster/secret", "bmc/../cluster/secret", "../node.key", "bmcs/x", "bmc/root-key", "bmc/Root_key@1"])(
  "%s is refused",
  async (path) => {
    const configuration = { security: { cluster_secret: "${secrets:bmc/root-key#value}" } };
    await expect(resolve(path, { fromStore, configuration })).rejects.toThrow(/is refused|is no reference/);
  },
);
