import { describe, expect, it } from "vitest";
import { openRecovery, parseSealed, sealRecovery } from "./format.ts";

const recovery = {
  name: "shop",
  clusterSecret: "s3cret",
  endpoints: [],
  remote: "/b.git",
  remoteUser: "git",
  remoteToken: null,
  remoteCa: null,
};
const passphrase = "crème brûlée à deux";
const firstVersion = `-----BEGIN AETHER RECOVERY FILE-----
AQ52hu0xtGAJ01x2YAflwyXHz8tdCK+dEBwnk4HBr+LrEEpgCbQOKnywKGLqP3Qp
jL3MA0AE5cNG8Y8r4RwSS8hHrI1gJQc34bxt47uKdr4Y70DVXIfIl0rezSs9pYZF
bY4oJGR/aCRyL0pLKXVx5SgBVbsYs09WVznpaEwrxXVkMb6SC/owLdbjtOYkheck
ipVwPoYHrYmpL197z9pi4rX3tmIeBCvQwM8dTQ==
-----END AETHER RECOVERY FILE-----`;
const open = (text: string, typed = passphrase) => openRecovery(parseSealed(text, "file"), typed);

describe("a recovery file", { timeout: 30_000 }, () => {
  it("hides the secret, and opens after a trip through a mail and another keyboard", () => {
    const text = sealRecovery(recovery, passphrase);
    expect(parseSealed(text, "file").includes("s3cret")).toBe(false);
    expect(open(`Hello,\n${text}`.replaceAll("\n", "\r\n  "), passphrase.normalize("NFD"))).toEqual(recovery);
  });

  it("of the first version opens, and only with its passphrase", () => {
    expect(open(firstVersion)).toEqual(recovery);
    expect(() => open(firstVersion, "another")).toThrow("the passphrase is wrong");
  });

  it("is refused when it is cut off", () => {
    expect(() => open(firstVersion.slice(0, 200))).toThrow("is cut off");
  });
});
