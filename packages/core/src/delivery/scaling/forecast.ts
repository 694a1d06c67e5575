/** One service's forecast, and the record that lets it act. Both follow from the history alone, so any leader finds the same. */
import { dayMinutes, horizonMinutes, windowMinutes, type History } from "./history.ts";
import { loadModel, type Model } from "./onnx/model.ts";
import { BadModel } from "./onnx/protobuf.ts";
import { shapeText, countElements } from "./onnx/tensor.ts";

/** A forecast aims at the value that nine peaks in ten stay below. */
const quantile = 0.9;
/** In instances. Without it, an idle window would turn noise into a pattern. */
const scaleMin = 0.25;
/** Smoothing forecasts its level plus so many mean deviations. The margin that did best is the rival. */
const margins = [0, 1, 1.5, 2, 2.5, 3, 4, 6];
/** Of a day. */
export const scoredMin = 1_200;
const freshMinutes = 2;
/** Of reading a window and smoothing it, in a model's operations. */
const overheadCost = 10_000;

/** Throws {@link BadModel}. */
export function loadForecaster(bytes: Uint8Array): Model {
  const model = loadModel(bytes);
  if (countElements(model.input) !== windowMinutes)
    throw new BadModel(`takes ${shapeText(model.input)}, and must take ${windowMinutes} values, one for each minute`);
  if (countElements(model.output) > horizonMinutes)
    throw new BadModel(`gives ${shapeText(model.output)}, and must give 1 to ${horizonMinutes} values`);
  if (predict(model, new Float32Array(windowMinutes).fill(1)) === undefined)
    throw new BadModel("gives no finite number for an even load");
  return model;
}

/** In instances. Undefined when the model gives something that is no number. */
export function predict(model: Model, window: Float32Array): number[] | undefined {
  const scale = Math.max(scaleMin, window.reduce((sum, need) => sum + need, 0) / window.length);
  const values = Array.from(model.run(window.map((need) => need / scale)), (value) => value * scale);
  return values.every(Number.isFinite) ? values.map((value) => Math.max(0, value)) : undefined;
}

function smoothed(window: Float32Array): number[] {
  let [level, deviation] = [window[0] ?? 0, 0];
  for (const need of window) {
    deviation += 0.03 * (Math.abs(need - level) - deviation);
    level += 0.15 * (need - level);
  }
  return margins.map((margin) => level + margin * deviation);
}

/** The pinball loss: an instance too few weighs nine times as much as one too many. */
const lossOf = (forecast: number, peak: number): number =>
  peak > forecast ? quantile * (peak - forecast) : (1 - quantile) * (forecast - peak);

export interface Outlook {
  /** `filling`: the window is not known. `on trial`: the last day is not. `behind`: smoothing did as well. */
  readonly state: "filling" | "failed" | "on trial" | "behind" | "acting";
  readonly values: readonly number[];
  /** Forecasts of the last day whose outcome is known, and the mean losses over them. */
  readonly judged: number;
  readonly loss: number;
  readonly smoothingLoss: number;
}

export class Forecast {
  /** It has been through the history once. */
  hasCaughtUp = false;
  readonly #model: Model;
  readonly #history: History;
  /** By minute: the model's loss, then those of the margins. */
  readonly #losses = new Map<number, readonly number[]>();
  #scoredTo = 0;
  #newest: { readonly minute: number; readonly values: readonly number[] | undefined } | undefined;
  #outlook: { readonly key: string; readonly outlook: Outlook } | undefined;

  constructor(model: Model, history: History) {
    this.#model = model;
    this.#history = history;
  }

  /** Does one piece of what is due up to the ended `minute`, and returns its cost; 0 when all is done. */
  work(minute: number): number {
    const cost = this.#model.cost + overheadCost;
    const known = Math.min(minute, this.#history.newest);
    const window = this.#newest?.minute === known ? undefined : this.#history.window(known);
    if (window !== undefined) {
      this.#newest = { minute: known, values: predict(this.#model, window) };
      return cost;
    }
    const last = minute - horizonMinutes;
    for (let at = Math.max(this.#scoredTo, last - dayMinutes) + 1; at <= last; at++) {
      this.#scoredTo = at;
      const before = this.#history.window(at);
      const peak = before && this.#history.peakAfter(at);
      if (before === undefined || peak === undefined) continue;
      // A failure counts as a forecast of nothing.
      const forecasts = [Math.max(...(predict(this.#model, before) ?? [0])), ...smoothed(before)];
      this.#losses.set(
        at,
        forecasts.map((forecast) => lossOf(forecast, peak)),
      );
      return cost;
    }
    this.hasCaughtUp = true;
    return 0;
  }

  outlook(minute: number): Outlook {
    const key = `${minute} ${this.#scoredTo} ${this.#newest?.minute}`;
    if (this.#outlook?.key !== key) this.#outlook = { key, outlook: this.#scoreForecasts(minute) };
    return this.#outlook.outlook;
  }

  /** What the scaler is given. */
  peak(minute: number): number | null {
    const { state, values } = this.outlook(minute);
    return state === "acting" ? Math.max(...values) : null;
  }

  #scoreForecasts(minute: number): Outlook {
    const sums = new Float64Array(1 + margins.length);
    for (const [at, losses] of this.#losses) {
      if (at <= minute - horizonMinutes - dayMinutes) this.#losses.delete(at);
      else for (let which = 0; which < sums.length; which++) sums[which] = (sums[which] ?? 0) + (losses[which] ?? 0);
    }
    const judged = this.#losses.size;
    const [loss = 0, ...rivals] = sums.map((sum) => sum / Math.max(1, judged));
    const record = { judged, loss, smoothingLoss: Math.min(...rivals) };
    if (this.#newest === undefined || minute - this.#newest.minute > freshMinutes)
      return { ...record, state: "filling", values: [] };
    const { values } = this.#newest;
    if (values === undefined) return { ...record, state: "failed", values: [] };
    const isScored = judged >= scoredMin && minute - horizonMinutes - this.#scoredTo <= freshMinutes;
    return { ...record, state: isScored ? (loss < record.smoothingLoss ? "acting" : "behind") : "on trial", values };
  }
}
