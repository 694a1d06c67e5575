/** ONNX's own tests of its operators, read from Debian's python3-onnx. They also show that files of the real exporter are read. */
import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { loadModel } from "./model.ts";

/** Bytes are in base64. */
type Case = Readonly<Record<"name" | "model" | "input" | "output", string>> & { readonly shape: readonly number[] };

const python = "/usr/bin/python3";
const hasOnnx = spawnSync(python, ["-c", "import onnx"]).status === 0;
const script = fileURLToPath(new URL("../../../../../../fixtures/forecaster/operator-cases.py", import.meta.url));
const bytesOf = (base64: string): Uint8Array => Uint8Array.from(Buffer.from(base64, "base64"));
const floatsOf = (base64: string): Float32Array => new Float32Array(bytesOf(base64).buffer);
/** Aether refuses them (model.test.ts). */
const stacksOfMatrices = new Set(["test_matmul_3d", "test_matmul_4d"]);

it.skipIf(!hasOnnx)("gives what ONNX's own tests expect", () => {
  const cases = JSON.parse(execFileSync(python, [script], { encoding: "utf8" })) as Case[];
  expect(cases.length).toBeGreaterThan(80);
  for (const { name, model, input, shape, output } of cases.filter((each) => !stacksOfMatrices.has(each.name))) {
    const loaded = loadModel(bytesOf(model));
    const got = loaded.run(floatsOf(input));
    const errors = floatsOf(output).map((value, at) => Math.abs(value - (got[at] ?? Number.NaN)) / Math.max(1, Math.abs(value)));
    expect(loaded.output, name).toEqual(shape);
    expect(Math.max(...errors), name).toBeLessThan(1e-5);
  }
});
