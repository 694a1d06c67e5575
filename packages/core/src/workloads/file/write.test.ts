import * as fc from "fast-check";
import { parse, stringify } from "smol-toml";
import { expect, it } from "vitest";
import type { Table } from "../../config/toml/file.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { readWorkloadTree } from "./parse.ts";
import { sectionsByName, topKeys, type Keys } from "./schema.ts";
import { toSpec } from "./to-spec.ts";
import { writeWorkload } from "./write.ts";

const around = { env: { A: "a" }, isFile: () => true, readText: () => "A=1" };

/** The rules of the spec are not asked, so that any keys may stand together. */
function specOf(tree: Table): WorkloadSpec {
  const { file, sources } = readWorkloadTree(tree, around, "web").workload;
  return toSpec(file, Object.fromEntries(sources.map(({ key, text }) => [key, { digest: "sha256:0", name: text }])));
}
const write = (spec: WorkloadSpec, withDefaults = false): string =>
  stringify(writeWorkload(spec, { nameOf: ({ name }) => name, withDefaults }));

function expectRoundTrip(tree: Table): void {
  const spec = specOf(tree);
  for (const withDefaults of [false, true])
    expect(specOf(parse(write(spec, withDefaults))), write(spec, withDefaults)).toEqual(spec);
}

const examples = (keys: Keys): Table =>
  Object.fromEntries(Object.entries(keys).map(([name, { example }]) => [name, parse(`a = ${example}`)["a"]]));
const someOf = (keys: Keys): fc.Arbitrary<Table> => {
  const all = examples(keys);
  const required = Object.keys(keys).filter((name) => keys[name]?.otherwise === null);
  return fc
    .subarray(Object.keys(all))
    .map((names) => Object.fromEntries([...required, ...names].map((name) => [name, all[name]])));
};

it("gives back every key of the reference, in any company", async () => {
  const sections = Array.from(sectionsByName, ([name, { keys, entriesMax }]) => [
    name,
    entriesMax === undefined ? someOf(keys) : fc.array(someOf(keys), { maxLength: 2 }),
  ]);
  const tables = fc.record<Table>(Object.fromEntries(sections), { requiredKeys: [] });
  await fc.assert(
    fc.property(someOf(topKeys), tables, (top, more) => expectRoundTrip({ ...top, ...more })),
    { numRuns: 100 },
  );
});

it("keeps a container's stated SIGTERM apart from its image's signal", () => {
  for (const stop of [{}, { signal: "SIGTERM" }]) expectRoundTrip({ kind: "container", image: "./web.tar", stop });
});

it("keeps any text, with references, escapes and a shell's variables", async () => {
  const piece = fc.constantFrom(
    "$",
    "${",
    "$${",
    "}",
    "HOME",
    "env:A",
    "ports:http",
    "ports:other",
    "secrets:a/b",
    "${ports:http}",
    '"\n',
    "é",
  );
  const text = fc.array(piece, { maxLength: 6 }).map((pieces) => pieces.join(""));
  await fc.assert(
    fc.property(text, text, text, (word, variable, argument) => {
      const tree = { command: ["run", word], environment: { A: variable }, kernel_args: argument, image: "disk", ports: [{}] };
      fc.pre(readWorkloadTree(tree, around, "web").faults.every(({ message }) => !/\$|reference|secret/.test(message)));
      expectRoundTrip(tree);
    }),
    { numRuns: 300 },
  );
});

it("writes only what differs from the defaults", () => {
  const text = 'command = [ "sh", "-c", "echo ${HOME}" ]\nmemory = "1GiB"\n\n[[ports]]\nhost = 80\n\n[health]\npath = "/up"';
  expect(write(specOf(parse(text))).trim()).toBe(text);
});
