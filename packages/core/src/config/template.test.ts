import { describe, expect, it } from "vitest";
import { providers } from "../kernel/grammar.ts";
import { parseClusterFile, renderConfigError } from "./cluster-file.ts";
import { clusterFileTemplate } from "./template.ts";

const sources = { env: {}, readSecret: (path: string) => (path === "staging/secret" ? "32 random bytes" : undefined) };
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

  it("has every other key behind a #, with a value that the key takes", () => {
    const keys = text.match(/^# \w+ = .+$/gm) ?? [];
    expect(keys.length).toBeGreaterThan(14);
    for (const line of keys) {
      const one = text.replace(line, line.slice(2));
      // Keys that go together are told of as such; none is unknown or of a wrong value.
      expect(faults(one).filter((fault) => /not known|does not fit|not TOML|must be |cannot be text/.test(fault))).toEqual([]);
    }
    expect(Math.max(...text.split("\n").map((line) => (line.startsWith("# ") ? line.length : 0)))).toBeLessThan(200);
  });
});
