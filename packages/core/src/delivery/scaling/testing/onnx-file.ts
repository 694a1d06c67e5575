/** Writes small ONNX files. That the reader agrees with real ones is shown by onnx/conformance.process.test.ts. */
type Bytes = readonly number[];

const unsigned = (value: bigint): Bytes =>
  value < 128n ? [Number(value)] : [Number(value % 128n) + 128, ...unsigned(value / 128n)];
const varint = (value: number): Bytes => unsigned(BigInt.asUintN(64, BigInt(value)));
const floats = (values: readonly number[]): Bytes => [...new Uint8Array(Float32Array.from(values).buffer)];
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
  /** `isIndex`: of int64, as shapes and axes are. */
  readonly weights?: Readonly<
    Record<string, { readonly shape: readonly number[]; readonly values: readonly number[]; readonly isIndex?: true }>
  >;
  /** Of every node. A whole number is written as an integer, any other as a float. */
  readonly attributes?: Readonly<Record<string, number>>;
}

export function onnxFile({ input = [1, 120], nodes, weights = {}, attributes = {} }: Graph): Uint8Array {
  const attributeFields = Object.entries(attributes).map(([name, value]) =>
    nested(5, text(1, name), Number.isInteger(value) ? integer(3, value) : [8 * 2 + 5, ...floats([value])]),
  );
  const type = nested(2, nested(1, integer(1, 1), nested(2, ...input.map((length) => nested(1, integer(1, length))))));
  const graph = [
    ...nodes.map(([operator, output, ...inputs]) =>
      nested(1, ...inputs.map((name) => text(1, name)), text(2, output), text(4, operator), ...attributeFields),
    ),
    ...Object.entries(weights).map(([name, { shape, values, isIndex }]) =>
      nested(
        5,
        ...shape.map((length) => integer(1, length)),
        integer(2, isIndex ? 7 : 1),
        text(8, name),
        nested(9, isIndex ? [...new Uint8Array(BigInt64Array.from(values, BigInt).buffer)] : floats(values)),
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
