/** Tensors, and how an ONNX file holds them (TensorProto of onnx.proto). */
import { BadModel, type Message } from "./protobuf.ts";

export type Shape = readonly number[];

export interface Tensor {
  readonly shape: Shape;
  /** For a weight. Other tensors get their values in a run. */
  readonly values?: Float32Array;
  /** Its values are int64, and can only serve as a shape or as axes. */
  readonly isIndex?: true;
}

export const float32 = 1;
export const int64 = 7;
const rankMax = 8;

export const countElements = (shape: Shape): number => shape.reduce((size, length) => size * length, 1);
export const shapeText = (shape: Shape): string => `[${shape.slice(0, rankMax).join(", ")}]`;

export function checked(shape: Shape): Shape {
  if (shape.length > rankMax) throw new BadModel(`has a tensor of more than ${rankMax} dimensions`);
  if (!shape.every((length) => Number.isSafeInteger(length) && length > 0))
    throw new BadModel(`has a tensor of the shape ${shapeText(shape)}`);
  return shape;
}

export function readTensor(proto: Message): Tensor {
  const shape = checked(proto.integers(1));
  const type = proto.integer(2);
  if (proto.integer(14) === 1) throw new BadModel("keeps its weights in another file");
  if (type !== float32 && type !== int64) throw new BadModel("has weights that are not float32");
  const [raw] = proto.bytes(9);
  const values =
    type === float32 ? proto.floats(raw === undefined ? 4 : 9) : Float32Array.from(raw ? decodeInt64s(raw) : proto.integers(7));
  if (values.length !== countElements(shape))
    throw new BadModel(`has ${values.length} weights for the shape ${shapeText(shape)}`);
  return type === float32 ? { shape, values } : { shape, values, isIndex: true };
}

function decodeInt64s(raw: Uint8Array): number[] {
  if (raw.length > 8 * rankMax) throw new BadModel("has weights that are not float32");
  const view = new DataView(raw.buffer, raw.byteOffset, raw.length);
  return Array.from({ length: Math.floor(raw.length / 8) }, (_, at) => Number(view.getBigInt64(8 * at, true)));
}
