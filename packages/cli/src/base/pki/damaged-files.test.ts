import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { clusterFolder } from "../home/home.ts";
import { exit } from "../terminal/failure.ts";
import { keptSecret } from "./cluster-secret.ts";
import { openAuthority } from "./pki.ts";

describe("a damaged file of a cluster's identity", () => {
  let home: string;
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), "aether-damaged-"));
  });
  afterEach(() => rmSync(home, { recursive: true, force: true }));

  it("is named: the CA's certificate, which can be computed again", async () => {
    writeFileSync(join(home, "ca.pem"), "-----BEGIN CERT");
    await expect(openAuthority(home, "ab".repeat(16), "home", "a secret")).rejects.toMatchObject({
      code: exit.failed,
      message: `${join(home, "ca.pem")} is damaged: it is no certificate`,
      hint: expect.stringContaining("remove it"),
    });
  });

  it("is named: an empty cluster secret, which is never made anew", async () => {
    const folder = clusterFolder(home, "home");
    expect(await keptSecret(folder)).toBeNull();
    writeFileSync(join(home, "secret"), "\n");
    await expect(keptSecret({ ...folder, secret: join(home, "secret") })).rejects.toMatchObject({ code: exit.failed });
  });
});
