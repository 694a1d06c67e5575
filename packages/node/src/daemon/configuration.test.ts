import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { loadConfiguration } from "./configuration.ts";

describe("the daemon's configuration", () => {
  let folder: string;
  const at = (name: string): string => join(folder, name);
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "aether-conf-"));
    for (const name of ["ca.pem", "node.pem", "node.key"]) writeFileSync(at(name), "PEM");
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const text = (more: object = {}): string =>
    JSON.stringify({
      cluster: { id: "ab".repeat(16), name: "home" },
      node: { name: "n1", member: 1 },
      listen: { host: "127.0.0.1", port: 7401 },
      advertise: "127.0.0.1:7401",
      dataDir: "/srv/données",
      seeds: [],
      tls: { ca: `file:${at("ca.pem")}`, certificate: `file:${at("node.pem")}`, key: `file:${at("node.key")}` },
      ...more,
    });

  it("is read as its writer's editor saved it, with the files that it names", async () => {
    writeFileSync(at("token"), "\uFEFFt0ken\r\n");
    writeFileSync(at("node.json"), Buffer.from(`\uFEFF${text({ backup: { remoteToken: `file:${at("token")}` } })}`, "utf16le"));
    const loaded = await loadConfiguration(["--config", at("node.json")], {});
    if ("errors" in loaded) throw new Error(loaded.errors.join());
    expect(loaded).toMatchObject({ configuration: { dataDir: "/srv/données" }, path: at("node.json") });
    const own = loaded.remoteToken;
    expect(own === null ? null : (await import("effect/Redacted")).value(own)).toBe("t0ken");
  });

  it("is refused by the name of its encoding, and has no path when the environment holds it", async () => {
    writeFileSync(at("old.json"), Buffer.from(text(), "latin1"));
    expect(await loadConfiguration(["--config", at("old.json")], {})).toMatchObject({
      errors: [expect.stringContaining("not text in UTF-8")],
    });
    expect(await loadConfiguration([], { AETHER_NODE_CONFIG: text() })).toMatchObject({ path: null });
  });
});
