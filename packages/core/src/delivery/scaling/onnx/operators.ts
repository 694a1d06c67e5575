/** The operators of dense networks, by https://onnx.ai/onnx/operators/. Shapes and costs are known before a run. */
import { BadModel, type Message } from "./protobuf.ts";
import { float32, shapeText, countElements, type Shape, type Tensor } from "./tensor.ts";

export interface Call {
  /** Undefined where an optional one is left out. */
  readonly inputs: readonly (Tensor | undefined)[];
  readonly attributes: ReadonlyMap<string, Message>;
}

export interface Step {
  readonly shape: Shape;
  /** In arithmetic operations, roughly. */
  readonly cost: number;
  readonly run: (inputs: readonly (Float32Array | undefined)[], output: Float32Array) => void;
}

type Operator = (call: Call) => Step;

const none = new Float32Array();
// In an attribute, field 2 holds a float, 3 an integer, and 8 a list of integers (onnx.proto).
const floatOf = ({ attributes }: Call, name: string, otherwise: number): number =>
  attributes.has(name) ? (attributes.get(name)?.floats(2)[0] ?? 0) : otherwise;
const integerOf = ({ attributes }: Call, name: string, otherwise: number): number =>
  attributes.has(name) ? (attributes.get(name)?.integer(3) ?? 0) : otherwise;

function inputShape({ inputs }: Call, at: number): Shape {
  const input = inputs[at];
  if (input === undefined) throw new BadModel("lacks an input");
  if (input.isIndex) throw new BadModel("computes with integers");
  return input.shape;
}

/** A shape or a list of axes. It is the second input, or in older versions of ONNX (opsets) the attribute `name`. */
function readIndices({ inputs, attributes }: Call, name: string): readonly number[] | undefined {
  if (inputs[1] === undefined) return attributes.get(name)?.integers(8);
  if (!inputs[1].isIndex) throw new BadModel(`computes its ${name} in a run`);
  return [...(inputs[1].values ?? none)];
}

/** An operator that maps each value by itself. `make` reads the attributes once, and gives the function. */
const eachValue =
  (make: (call: Call) => (x: number) => number): Operator =>
  (call) => {
    const shape = inputShape(call, 0);
    const of = make(call);
    return {
      shape,
      cost: 20 * countElements(shape),
      run: ([x = none], output) => x.forEach((value, at) => (output[at] = of(value))),
    };
  };
const unary = (of: (x: number) => number): Operator => eachValue(() => of);

/** The common shape, as in NumPy: shapes are aligned at their ends, and a length of 1 stretches to that of the others. */
function broadcast(shapes: readonly Shape[]): Shape {
  return Array.from({ length: Math.max(...shapes.map(({ length }) => length)) }, (_, fromEnd) => {
    const lengths = new Set(shapes.map((shape) => shape.at(-1 - fromEnd) ?? 1));
    if (lengths.size > (lengths.has(1) ? 2 : 1))
      throw new BadModel(`mixes the shapes ${shapes.slice(0, 4).map(shapeText).join(" and ")}`);
    return Math.max(...lengths);
  }).toReversed();
}

/** Broadcasting: maps the flat index `at` in the shape `to` to the flat index in a tensor of the shape `from`. */
function placeIn(from: Shape, to: Shape, at: number): number {
  let place = 0;
  let stride = 1;
  for (let fromEnd = 1, rest = at; fromEnd <= from.length; fromEnd++) {
    const own = from[from.length - fromEnd] ?? 1;
    const length = to[to.length - fromEnd] ?? 1;
    if (own > 1) place += (rest % length) * stride;
    stride *= own;
    rest = Math.floor(rest / length);
  }
  return place;
}

/** An operator that combines at least `least` inputs value by value, from left to right, with broadcasting. */
const folded =
  (of: (a: number, b: number) => number, least = 2): Operator =>
  (call) => {
    const shapes = Array.from({ length: Math.max(least, call.inputs.length) }, (_, at) => inputShape(call, at));
    if (call.attributes.has("axis")) throw new BadModel("broadcasts as before opset 7");
    const shape = broadcast(shapes);
    const run: Step["run"] = (inputs, output) => {
      for (const [which, from] of shapes.entries())
        for (let at = 0; at < output.length; at++) {
          const value = inputs[which]?.[placeIn(from, shape, at)] ?? 0;
          output[at] = which === 0 ? value : of(output[at] ?? 0, value);
        }
    };
    return { shape, cost: 10 * (shape.length + 1) * shapes.length * countElements(shape), run };
  };

/** alpha × A × B, where A has `rows` × `inner` values and B `inner` × `columns`; a transposed one is stored the other way round. */
function product(rows: number, inner: number, columns: number, transA = false, transB = false, alpha = 1): Step["run"] {
  const aRow = transA ? 1 : inner;
  const aInner = transA ? rows : 1;
  const bInner = transB ? 1 : columns;
  const bColumn = transB ? inner : 1;
  return ([a = none, b = none], output) => {
    for (let row = 0; row < rows; row++)
      for (let column = 0; column < columns; column++) {
        let sum = 0;
        for (let k = 0; k < inner; k++) sum += (a[row * aRow + k * aInner] ?? 0) * (b[k * bInner + column * bColumn] ?? 0);
        output[row * columns + column] = alpha * sum;
      }
  };
}

const cannotMultiply = (a: Shape, b: Shape): BadModel => new BadModel(`cannot multiply ${shapeText(a)} by ${shapeText(b)}`);

/** General matrix multiplication: alpha × A × B + beta × C, where the bias C is optional. */
const gemm: Operator = (call) => {
  const a = inputShape(call, 0);
  const b = inputShape(call, 1);
  const c = call.inputs[2] && inputShape(call, 2);
  const transA = integerOf(call, "transA", 0) !== 0;
  const transB = integerOf(call, "transB", 0) !== 0;
  const beta = floatOf(call, "beta", 1);
  const [rows = 0, inner = 0] = transA ? a.toReversed() : a;
  const [innerOfB, columns = 0] = transB ? b.toReversed() : b;
  if (a.length !== 2 || b.length !== 2 || inner !== innerOfB) throw cannotMultiply(a, b);
  const shape = [rows, columns];
  const multiply = product(rows, inner, columns, transA, transB, floatOf(call, "alpha", 1));
  if (c !== undefined && countElements(broadcast([shape, c])) !== rows * columns)
    throw new BadModel(`has a bias of ${shapeText(c)}`);
  const run: Step["run"] = (inputs, output) => {
    multiply(inputs, output);
    if (c !== undefined) output.forEach((sum, at) => (output[at] = sum + beta * (inputs[2]?.[placeIn(c, shape, at)] ?? 0)));
  };
  return { shape, cost: rows * columns * (inner + 30), run };
};

/** The right operand must be a vector or one matrix; a batch of matrices is refused. */
const matMul: Operator = (call) => {
  const a = inputShape(call, 0);
  const b = inputShape(call, 1);
  const [inner, columns = 1] = b;
  if (inner === undefined || b.length > 2 || a.at(-1) !== inner) throw cannotMultiply(a, b);
  const rows = countElements(a) / inner;
  return { shape: [...a.slice(0, -1), ...b.slice(1)], cost: rows * columns * (inner + 10), run: product(rows, inner, columns) };
};

/** An operator that copies the values as they are, and changes only the shape. */
const reshaped =
  (to: (shape: Shape, call: Call) => Shape): Operator =>
  (call) => {
    const from = inputShape(call, 0);
    const shape = to(from, call);
    if (countElements(shape) !== countElements(from))
      throw new BadModel(`cannot turn ${shapeText(from)} into ${shapeText(shape)}`);
    return { shape, cost: countElements(shape), run: ([x = none], output) => output.set(x) };
  };
const fromStart = (axes: readonly number[], rank: number): ReadonlySet<number> =>
  new Set(axes.map((axis) => (axis < 0 ? axis + rank : axis)));

export const operators: ReadonlyMap<string, Operator> = new Map(
  Object.entries<Operator>({
    Gemm: gemm,
    MatMul: matMul,
    Add: folded((a, b) => a + b),
    Sub: folded((a, b) => a - b),
    Mul: folded((a, b) => a * b),
    Div: folded((a, b) => a / b),
    Max: folded(Math.max, 1),
    Min: folded(Math.min, 1),
    Relu: unary((x) => Math.max(0, x)),
    LeakyRelu: eachValue((call) => {
      const alpha = floatOf(call, "alpha", 0.01);
      return (x) => (x < 0 ? alpha * x : x);
    }),
    Sigmoid: unary((x) => 1 / (1 + Math.exp(-x))),
    Tanh: unary(Math.tanh),
    Softplus: unary((x) => Math.max(0, x) + Math.log1p(Math.exp(-Math.abs(x)))),
    Exp: unary(Math.exp),
    Log: unary(Math.log),
    Sqrt: unary(Math.sqrt),
    Abs: unary(Math.abs),
    Neg: unary((x) => -x),
    Clip: eachValue((call) => {
      if (call.inputs.slice(1).some((bound) => bound !== undefined && bound.values === undefined))
        throw new BadModel("computes its bounds in a run");
      const min = call.inputs[1]?.values?.[0] ?? floatOf(call, "min", -Infinity);
      const max = call.inputs[2]?.values?.[0] ?? floatOf(call, "max", Infinity);
      return (x) => Math.min(max, Math.max(min, x));
    }),
    Identity: reshaped((shape) => shape),
    Cast: reshaped((shape, call) => {
      if (integerOf(call, "to", 0) !== float32) throw new BadModel("casts to another type than float32");
      return shape;
    }),
    Flatten: reshaped((shape, call) => {
      const axis = integerOf(call, "axis", 1);
      return [countElements(shape.slice(0, axis)), countElements(shape.slice(axis))];
    }),
    Reshape: reshaped((shape, call) => {
      // A length of 0 copies the input's, and -1 takes what is left. The -1 makes the product of `asked` negative, hence the minus.
      const asked = (readIndices(call, "shape") ?? []).map((length, at) => (length === 0 ? (shape[at] ?? 0) : length));
      return asked.map((length) => (length === -1 ? countElements(shape) / -countElements(asked) : length));
    }),
    Squeeze: reshaped((shape, call) => {
      const axes = readIndices(call, "axes");
      return shape.filter((length, at) => (axes === undefined ? length !== 1 : !fromStart(axes, shape.length).has(at)));
    }),
    Unsqueeze: reshaped((shape, call) => {
      const axes = readIndices(call, "axes") ?? [];
      const rest = [...shape];
      const added = fromStart(axes, shape.length + axes.length);
      return Array.from({ length: shape.length + axes.length }, (_, at) => (added.has(at) ? 1 : (rest.shift() ?? 0)));
    }),
  }),
);
