import { describe, expect, it } from "vitest";
import { providers } from "../kernel/grammar.ts";
import { parseClusterFile, renderConfigError } from "./cluster-file.ts";
import { clusterFileTemplate } from "./template.ts";

const sources = { env: {}, readSecret: () => "s".repeat(44) };
const faults = (text: string): readonly string[] => {
  const parsed = parseClusterFile(text, sources);
  return "errors" in parsed ? parsed.errors.map((error) => renderConfigError("file", error)) : [];
};

describe.each(providers)("the file to begin with for provider %s", (provider) => {
  const text = clusterFileTemplate({ provider, name: "staging" });

  it("is read as it stands", () => {
    expect(faults(text)).toEqual([]);
    expect(parseClusterFile(text, sources)).toMatchObject({ ok: { cluster: { name: "staging", size: 3 }, cloud: { provider } } });
  });

  it("has examples that work together", () => {
    const uncommented = text.replaceAll(/^# (?=\w+ = )/gm, "");
    expect(uncommented).toMatch(/^repository = /m);
    expect(faults(uncommented)).toEqual([]);
  });
});

it.each(providers)("the file for provider %s has at most 50 lines", (provider) => {
  const hosts = ["alpha", "beta", "gamma"].map((address) => ({ address, login: `admin@${address}` }));
  expect(clusterFileTemplate({ provider, name: "shop", hosts }).split("\n").length).toBeLessThanOrEqual(50);
});
