/** Up to 0.2.0 a daemon's `watermarks` were its `floors`. */
import * as current from "@aether/node/internal/daemon/aetherd-process";

export * from "@aether/node/internal/daemon/aetherd-process";

export class Aetherd extends current.Aetherd {
  get floors(): current.Aetherd["watermarks"] {
    return this.watermarks;
  }
}

export const prepareAetherd = async (p: current.AetherdParts): Promise<Aetherd> =>
  Object.setPrototypeOf(await current.prepareAetherd(p), Aetherd.prototype) as Aetherd;
