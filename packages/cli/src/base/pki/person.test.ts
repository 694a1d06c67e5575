import { describe, expect, it } from "vitest";
import { ownName } from "./person.ts";

describe("whoever bootstraps", () => {
  it.each([
    [{ USER: "deploy" }, "deploy"],
    [{ USER: "root", SUDO_USER: "deploy" }, "deploy"],
    [{ USER: "root", AETHER_OPERATOR: "oncall" }, "oncall"],
    [{ USER: "CORP\\Büro Süd$" }, "corp-buro-sud"],
    [{ USER: "管理" }, "operator"],
    [{ USER: "viewer" }, "operator"],
  ])("with %j is called %s", (env, name) => {
    expect(ownName(env)).toBe(name);
  });

  it("is not given another name than the one asked for", () => {
    expect(() => ownName({ AETHER_OPERATOR: "On Call" })).toThrow('AETHER_OPERATOR "On Call" is not');
  });
});
