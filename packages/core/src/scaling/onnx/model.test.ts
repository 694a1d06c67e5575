import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { loadForecaster } from "../forecast.ts";
import { onnxFile, type Graph } from "../testing/onnx-file.ts";
import { loadModel } from "./model.ts";
import { BadModel } from "./protobuf.ts";

interface Case {
  readonly name: string;
  readonly model: string;
  readonly input: string;
  readonly shape: readonly number[];
  readonly output: string;
}

const cases = JSON.parse(
  readFileSync(new URL("../../../../../fixtures/forecaster/operator-cases.json", import.meta.url), "utf8"),
) as Case[];
const bytesOf = (base64: string): Uint8Array => Uint8Array.from(Buffer.from(base64, "base64"));
const floatsOf = (base64: string): Float32Array => new Float32Array(bytesOf(base64).buffer);
const stacks = ["test_matmul_3d", "test_matmul_4d"];

it.each(cases.filter(({ name }) => !stacks.includes(name)))(
  "gives what ONNX's own $name expects",
  ({ model, input, shape, output }) => {
    const loaded = loadModel(bytesOf(model));
    const [got, expected] = [loaded.run(floatsOf(input)), floatsOf(output)];
    expect(loaded.output).toEqual(shape);
    expect(
      Math.max(...expected.map((value, at) => Math.abs(value - (got[at] ?? Number.NaN)) / Math.max(1, Math.abs(value)))),
    ).toBeLessThan(1e-5);
  },
);

it.each(stacks)("refuses %s, a stack of matrices, by the operator's name", (stack) => {
  expect(() => loadModel(bytesOf(cases.find(({ name }) => name === stack)?.model ?? ""))).toThrow(
    /cannot multiply .* operator MatMul/,
  );
});

const column = (length: number, value = 1) => ({ shape: [length, 1], values: Array.from({ length }, () => value) });
const refused: readonly (readonly [string, Graph])[] = [
  [
    "uses LSTM, Conv, which Aether cannot run",
    {
      nodes: [
        ["LSTM", "h", "x"],
        ["Conv", "y", "h"],
      ],
    },
  ],
  ["uses constructor, which", { nodes: [["constructor", "y", "x"]] }],
  ["uses ?[2J, which", { nodes: [["\u001B[2J", "y", "x"]] }],
  ["takes [1, 60], and must take 120 values", { input: [1, 60], nodes: [["Relu", "y", "x"]] }],
  ["gives [1, 120], and must give 1 to 15 values", { nodes: [["Relu", "y", "x"]] }],
  [
    'reads "y" before anything has made it',
    {
      nodes: [
        ["Relu", "h", "y"],
        ["Relu", "y", "h"],
      ],
    },
  ],
  ["needs more than 1000000 operations", { input: [2 ** 40, 120], nodes: [["Relu", "y", "x"]] }],
  ["needs more than 1000000 operations", { nodes: [["Add", "y", "x", "w"]], weights: { w: column(5_000) } }],
  ["has more than 256 operators", { nodes: Array.from({ length: 257 }, () => ["Identity", "y", "x"] as const) }],
  [
    "has 3 weights for the shape [120, 1]",
    { nodes: [["MatMul", "y", "x", "w"]], weights: { w: { ...column(3), shape: [120, 1] } } },
  ],
  ["cannot multiply [1, 120] by [3, 1]", { nodes: [["Gemm", "y", "x", "w"]], weights: { w: column(3) } }],
  ["gives no finite number", { nodes: [["MatMul", "y", "x", "w"]], weights: { w: column(120, Number.NaN) } }],
];
it.each(refused)("refuses a model that %s", (message, graph) => {
  expect(() => loadForecaster(onnxFile(graph))).toThrow(message);
});

it("refuses what is no model", () => {
  for (const text of ["", "name = 1\n", "PK\u0003\u0004"])
    expect(() => loadModel(Buffer.from(text))).toThrow("is not an ONNX file");
  expect(() => loadModel(new Uint8Array(2 ** 20 + 1))).toThrow("is larger than 1 MiB");
});

it("runs a damaged file or refuses it, and never fails otherwise", () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
  const tried = fc.property(fc.constantFrom(...cases), changes, ({ model }, edits) => {
    const bytes = bytesOf(model);
    for (const [at, byte] of edits) bytes[at % bytes.length] = byte;
    try {
      loadModel(bytes).run([]);
    } catch (error) {
      if (!(error instanceof BadModel)) throw error;
    }
  });
  fc.assert(tried, { seed: 1, numRuns: 1_500 });
});
