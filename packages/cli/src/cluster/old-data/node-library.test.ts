import { expect, it } from "vitest";
import { fault } from "@aether/cloud/internal/hosts/failure";
import { toHost } from "@aether/core/internal/config/hosts-settings";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { explainMissingLibrary, installOnMachines, listLackingNodes, renderLibraryPlan } from "./node-library.ts";

const nodes = [
  { name: "n1", version: "0.8.0", address: "192.0.2.11:7400" },
  { name: "n1", version: "0.8.0", address: "192.0.2.11" },
  { name: "new", version: "0.9.0", address: "192.0.2.12" },
  { name: "here", version: "0.8.0", address: "127.0.0.1:7400" },
  { name: "beside", version: "0.8.0", address: "::1" },
  { name: "hidden", version: "0.7.0", address: null },
];

it("only old nodes on other computers may lack the library, and only for a new release", () => {
  expect(listLackingNodes(nodes, "0.9.0")).toEqual(["n1", "hidden"]);
  expect(listLackingNodes(nodes, "0.8.1")).toEqual([]);
});

it("the plan names the machines without a login, and the command for them", () => {
  expect(renderLibraryPlan({ install: [], byHand: [] })).toBe("");
  expect(renderLibraryPlan({ install: ["n1"], byHand: ["a1", "a2"] })).toMatch(
    /if missing, on n1\nwarning: .* on a1, a2: there is no login\n {2}run there first: sudo apt-get install libatomic1/,
  );
});

async function installFailing(message: string): Promise<readonly string[]> {
  const warnings: string[] = [];
  const hosts = new Map([["n1", toHost({ address: "192.0.2.11" }, 7400)]]);
  const logins = { run: () => Promise.reject(fault({ _tag: "Invalid", op: "install libatomic", message })) };
  await installOnMachines({ hosts, logins }, ["n1"], (text) => warnings.push(text));
  return warnings;
}

it("a failed login is a warning, and a failed installation ends the upgrade", async () => {
  expect(await installFailing("Permission denied")).toEqual([expect.stringMatching(/on n1: .*Permission denied\n.*libatomic1/)]);
  await expect(installFailing("Node needs libatomic.so.1")).rejects.toThrow(/^n1: .*libatomic\.so\.1/);
});

it("an old node's refusal of the bundle gets the command", () => {
  const refusal = new Failure(
    exit.rejected,
    "error while loading shared libraries: libatomic.so.1: cannot open shared object",
    "",
  );
  expect(() => explainMissingLibrary(refusal)).toThrow(expect.objectContaining({ hint: expect.stringContaining("libatomic1") }));
  const other = new Failure(exit.rejected, "the disk is full", "make room");
  expect(() => explainMissingLibrary(other)).toThrow(expect.objectContaining({ hint: "make room" }));
});
