/** Turns an ONNX file into a function. Whatever can fail, fails here: a run takes a known time and allocates no tensor. */
import { operators } from "./operators.ts";
import { BadModel, Message } from "./protobuf.ts";
import { checked, float32, readTensor, countElements, type Shape, type Tensor } from "./tensor.ts";

export interface Model {
  /** A dimension with a name, such as the batch, is 1. */
  readonly input: Shape;
  readonly output: Shape;
  /** The cost of one run, in arithmetic operations. */
  readonly cost: number;
  /** The result is valid until the next run. */
  run(input: ArrayLike<number>): Float32Array;
}

export const modelBytesMax = 2 ** 20;
export const costMax = 1_000_000;
/** A node is one use of an operator in the graph. Each costs `nodeCost` beside its arithmetic. */
const nodesMax = 256;
const nodeCost = 100;

export const operatorNames: readonly string[] = [...operators.keys(), "Constant"].toSorted();

/** A tensor with the buffer that holds its values. */
type Slot = Tensor & { readonly buffer: Float32Array };

/** A name from the file, made safe for a message. */
const shown = (name: string): string => name.slice(0, 40).replaceAll(/[^ -~]/g, "?");
const isStandard = (domain: string): boolean => domain === "" || domain === "ai.onnx";
const weightSlot = (tensor: Tensor): Slot => ({ ...tensor, buffer: tensor.values ?? new Float32Array() });

/**
 * Throws {@link BadModel}. The field numbers in this file are those of onnx.proto:
 * - model: 7 graph;
 * - graph: 1 nodes, 5 weights (each with its name in 8), 11 inputs, 12 outputs;
 * - input or output: 1 name, 2 type;
 * - node: 1 inputs, 2 outputs, 4 operator, 5 attributes, 7 domain;
 * - attribute: 1 name, 2 float, 5 tensor, 8 integers.
 */
export function loadModel(bytes: Uint8Array): Model {
  if (bytes.length > modelBytesMax) throw new BadModel("is larger than 1 MiB");
  const graph = new Message(bytes).message(7);
  const nodes = readNodes(graph);
  const slots = new Map(graph.messages(5).map((weight) => [weight.text(8), weightSlot(readTensor(weight))]));
  // A file may list its weights among the inputs too.
  const inputs = graph.messages(11).filter((input) => !slots.has(input.text(1)));
  const outputs = graph.messages(12);
  if (inputs.length > 1 || outputs.length !== 1)
    throw new BadModel(`has ${inputs.length} inputs and ${outputs.length} outputs, and must have one of each`);

  let cost = 0;
  const allocate = (name: string, shape: Shape, ownCost: number): Slot => {
    cost += ownCost + nodeCost;
    if (!(cost <= costMax)) throw new BadModel(`needs more than ${costMax} operations for one forecast`);
    const slot = { shape, buffer: new Float32Array(countElements(shape)) };
    slots.set(name, slot);
    return slot;
  };
  const slotOf = (name: string): Slot => {
    const slot = slots.get(name);
    if (slot === undefined) throw new BadModel(`reads "${shown(name)}" before anything has made it`);
    return slot;
  };
  const given = inputs[0] && inputShape(inputs[0]);
  const input = given && allocate(inputs[0]?.text(1) ?? "", given, countElements(given));
  const steps = nodes.flatMap((node) => {
    const name = node.text(4);
    const operator = operators.get(node.text(4));
    const [outputName = ""] = node.texts(2);
    const attributes = new Map(node.messages(5).map((attribute) => [attribute.text(1), attribute]));
    try {
      const read = node.texts(1).map((each) => (each === "" ? undefined : slotOf(each)));
      // `readNodes` has refused unknown operators, so this is a "Constant".
      if (operator === undefined) {
        slots.set(outputName, weightSlot(readConstant(attributes)));
        return [];
      }
      const step = operator({ inputs: read, attributes });
      const from = read.map((slot) => slot?.buffer);
      const to = allocate(outputName, checked(step.shape), step.cost).buffer;
      return [(): void => step.run(from, to)];
    } catch (error) {
      throw error instanceof BadModel ? new BadModel(`${error.message} (at its operator ${name})`) : error;
    }
  });
  const output = slotOf(outputs[0]?.text(1) ?? "");
  return {
    input: given ?? [0],
    output: output.shape,
    cost,
    run(values) {
      input?.buffer.set(values);
      for (const step of steps) step();
      return output.buffer;
    },
  };
}

function readNodes(graph: Message): readonly Message[] {
  const nodes = graph.messages(1);
  if (nodes.length === 0) throw new BadModel("is not an ONNX file, or has no operators");
  const names = nodes.map((node) => (isStandard(node.text(7)) ? node.text(4) : `${node.text(7)}.${node.text(4)}`));
  const unknown = [...new Set(names)].filter((name) => !operatorNames.includes(name));
  if (unknown.length > 0) throw new BadModel(`uses ${unknown.slice(0, 8).map(shown).join(", ")}, which Aether cannot run`);
  if (nodes.length > nodesMax) throw new BadModel(`has more than ${nodesMax} operators`);
  return nodes;
}

/** Reads the input's tensor type: field 1 is the element type, and field 2 the shape. A dimension without a number counts as 1. */
function inputShape(info: Message): Shape {
  const type = info.message(2).message(1);
  if (type.integer(1) !== float32) throw new BadModel("has an input that is not float32");
  return checked(
    type
      .message(2)
      .messages(1)
      .map((dimension) => dimension.integer(1) ?? 1),
  );
}

function readConstant(attributes: ReadonlyMap<string, Message>): Tensor {
  const tensor = attributes.get("value");
  const float = attributes.get("value_float");
  const integers = attributes.get("value_ints");
  if (tensor !== undefined) return readTensor(tensor.message(5));
  if (float !== undefined) return { shape: [], values: Float32Array.of(float.floats(2)[0] ?? 0) };
  if (integers === undefined) throw new BadModel("has a constant that is no tensor");
  const values = Float32Array.from(integers.integers(8));
  return { shape: [values.length], values, isIndex: true };
}
