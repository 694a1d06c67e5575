/** Writes small ONNX files. That the reader agrees with real ones is shown by fixtures/forecaster. */
type Bytes = readonly number[];

const varint = (value: number): Bytes => (value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))]);
const integer = (field: number, value: number): Bytes => [...varint(8 * field), ...varint(value)];
const nested = (field: number, ...parts: readonly Bytes[]): Bytes => [
  ...varint(8 * field + 2),
  ...varint(parts.flat().length),
  ...parts.flat(),
];
const text = (field: number, value: string): Bytes => nested(field, [...new TextEncoder().encode(value)]);

export interface Graph {
  readonly input?: readonly number[];
  /** `[operator, output, ...inputs]`. The graph's input is `x`, and its output `y`. */
  readonly nodes: readonly (readonly [string, string, ...string[]])[];
  readonly weights?: Readonly<Record<string, { readonly shape: readonly number[]; readonly values: readonly number[] }>>;
}

export function onnxFile({ input = [1, 120], nodes, weights = {} }: Graph): Uint8Array {
  const type = nested(2, nested(1, integer(1, 1), nested(2, ...input.map((length) => nested(1, integer(1, length))))));
  const graph = [
    ...nodes.map(([operator, output, ...inputs]) =>
      nested(1, ...inputs.map((name) => text(1, name)), text(2, output), text(4, operator)),
    ),
    ...Object.entries(weights).map(([name, { shape, values }]) =>
      nested(
        5,
        ...shape.map((length) => integer(1, length)),
        integer(2, 1),
        text(8, name),
        nested(9, [...new Uint8Array(Float32Array.from(values).buffer)]),
      ),
    ),
    nested(11, text(1, "x"), type),
    nested(12, text(1, "y")),
  ];
  return Uint8Array.from([...integer(1, 8), ...nested(7, ...graph), ...nested(8, integer(2, 13))]);
}

/** Forecasts that the last quarter of an hour repeats, so many times as high. */
export const repeatingModel = (times = 1): Uint8Array =>
  onnxFile({
    nodes: [["MatMul", "y", "x", "w"]],
    weights: {
      w: {
        shape: [120, 15],
        values: Array.from({ length: 1_800 }, (_, at) => (Math.floor(at / 15) === 105 + (at % 15) ? times : 0)),
      },
    },
  });
