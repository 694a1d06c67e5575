import * as fc from "fast-check";
import { expect, it } from "vitest";
import { loadForecaster } from "../forecast.ts";
import { onnxFile, type Graph } from "../testing/onnx-file.ts";
import { loadModel, operatorNames } from "./model.ts";
import { BadModel } from "./protobuf.ts";

/** One operator on `x`, of the shape [2, 3]. Its other inputs are weights. */
const graphOf = (operator: string, others: readonly Weight[] = [], attributes = {}): Graph => ({
  input: [2, 3],
  nodes: [[operator, "y", "x", ...others.map((_, at) => `w${at}`)]],
  weights: Object.fromEntries(others.map((weight, at) => [`w${at}`, weight])),
  attributes,
});
type Weight = NonNullable<Graph["weights"]>[string];
const vector = (...values: number[]): Weight => ({ shape: [values.length], values });
const indices = (...values: number[]): Weight => ({ ...vector(...values), isIndex: true });
const matrix = (rows: number, ...values: number[]): Weight => ({ shape: [rows, values.length / rows], values });

const x = [1, -2, 0, 4, 0.5, -1];
/** Worked out from https://onnx.ai/onnx/operators/: the graph, the output's shape and values, and the input if it is not `x`. */
const cases: readonly (readonly [string, Graph, number[], number[], number[]?])[] = [
  ["Abs", graphOf("Abs"), [2, 3], [1, 2, 0, 4, 0.5, 1]],
  ["Neg", graphOf("Neg"), [2, 3], [-1, 2, 0, -4, -0.5, 1]],
  ["Relu", graphOf("Relu"), [2, 3], [1, 0, 0, 4, 0.5, 0]],
  ["LeakyRelu", graphOf("LeakyRelu"), [2, 3], [1, -0.02, 0, 4, 0.5, -0.01]],
  ["LeakyRelu with alpha", graphOf("LeakyRelu", [], { alpha: 0.5 }), [2, 3], [1, -1, 0, 4, 0.5, -0.5]],
  ["Sigmoid", graphOf("Sigmoid"), [2, 3], [0.7311, 0.1192, 0.5, 0.982, 0.6225, 0.2689]],
  ["Tanh", graphOf("Tanh"), [2, 3], [0.7616, -0.964, 0, 0.9993, 0.4621, -0.7616]],
  ["Softplus", graphOf("Softplus"), [2, 3], [1.3133, 0.1269, Math.LN2, 4.0181, 0.9741, 0.3133]],
  ["Exp", graphOf("Exp"), [2, 3], [Math.E, 0.1353, 1, 54.5982, 1.6487, 0.3679]],
  ["Log", graphOf("Log"), [2, 3], [0, Math.LN2, 1.3863, 2.1972, -Math.LN2, Math.LN10], [1, 2, 4, 9, 0.5, 10]],
  ["Sqrt", graphOf("Sqrt"), [2, 3], [0, 1, 2, 3, 0.5, 10], [0, 1, 4, 9, 0.25, 100]],
  ["Clip", graphOf("Clip", [vector(-1), vector(2)]), [2, 3], [1, -1, 0, 2, 0.5, -1]],
  ["Clip without a maximum", graphOf("Clip", [vector(0.5)]), [2, 3], [1, 0.5, 0.5, 4, 0.5, 0.5]],
  ["Add of a row", graphOf("Add", [vector(10, 20, 30)]), [2, 3], [11, 18, 30, 14, 20.5, 29]],
  ["Sub of a column", graphOf("Sub", [matrix(2, 1, 2)]), [2, 3], [0, -3, -1, 2, -1.5, -3]],
  ["Mul", graphOf("Mul", [matrix(2, 1, 2, 3, 4, 5, 6)]), [2, 3], [1, -4, 0, 16, 2.5, -6]],
  ["Div by one number", graphOf("Div", [vector(2)]), [2, 3], [0.5, -1, 0, 2, 0.25, -0.5]],
  ["Max of three", graphOf("Max", [vector(0), vector(2, -5, -5)]), [2, 3], [2, 0, 0, 4, 0.5, 0]],
  ["Min", graphOf("Min", [vector(0)]), [2, 3], [0, -2, 0, 0, 0, -1]],
  ["MatMul", graphOf("MatMul", [matrix(3, 1, 2, 3, 4, 5, 6)]), [2, 2], [-5, -6, 0.5, 4]],
  ["Gemm with a bias", graphOf("Gemm", [matrix(3, 1, 2, 3, 4, 5, 6), vector(10, 20)]), [2, 2], [5, 14, 10.5, 24]],
  ["Gemm with transA", graphOf("Gemm", [matrix(2, 1, 2)], { transA: 1 }), [3, 1], [9, -1, -2]],
  ["Gemm with transB", graphOf("Gemm", [matrix(2, 1, 3, 5, 2, 4, 6)], { transB: 1 }), [2, 2], [-5, -6, 0.5, 4]],
  ["Gemm with factors", graphOf("Gemm", [matrix(3, 1, 3, 5), vector(8)], { alpha: 0.5, beta: 0.25 }), [2, 1], [-0.5, 2.25]],
  ["Identity", graphOf("Identity"), [2, 3], x],
  ["Cast", graphOf("Cast", [], { to: 1 }), [2, 3], x],
  ["Flatten", graphOf("Flatten", [], { axis: 0 }), [1, 6], x],
  ["Flatten from the end", graphOf("Flatten", [], { axis: -1 }), [2, 3], x],
  ["Reshape with a kept and a computed length", graphOf("Reshape", [indices(0, 1, -1)]), [2, 1, 3], x],
  ["Squeeze", { ...graphOf("Squeeze", [indices(-1)]), input: [1, 6, 1] }, [1, 6], x],
  ["Unsqueeze", graphOf("Unsqueeze", [indices(-1, 0)]), [1, 2, 3, 1], x],
  ["Constant", { input: [2, 3], nodes: [["Constant", "y"]], attributes: { value_float: 2.5 } }, [], [2.5]],
];

it.for(cases)("computes %s", ([, graph, shape, values, input = x]) => {
  const model = loadModel(onnxFile(graph));
  expect([model.output, [...model.run(input)]]).toEqual([shape, values.map((value): unknown => expect.closeTo(value, 3))]);
});

it("has a case for every operator", () => {
  expect([...new Set(cases.map(([, { nodes }]) => nodes[0]?.[0] ?? ""))].toSorted()).toEqual(operatorNames);
});

it("refuses a stack of matrices by the operator's name", () => {
  const stack = { shape: [2, 3, 1], values: x };
  expect(() => loadModel(onnxFile(graphOf("MatMul", [stack])))).toThrow(/cannot multiply .* operator MatMul/);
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

it("runs a damaged file or refuses it, and never fails otherwise", async () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
  const tried = fc.property(fc.constantFrom(...cases), changes, ([, graph], edits) => {
    const bytes = onnxFile(graph);
    for (const [at, byte] of edits) bytes[at % bytes.length] = byte;
    try {
      loadModel(bytes).run([]);
    } catch (error) {
      if (!(error instanceof BadModel)) throw error;
    }
  });
  await fc.assert(tried, { seed: 1, numRuns: 1_500 });
});
