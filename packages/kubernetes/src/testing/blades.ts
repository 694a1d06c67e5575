/** Bare-metal machines of the class `worker`, with a fake installer that speaks the whole protocol. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import { fleetWith } from "@aether/core/internal/metal/machine/testing/machine-bench";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { bootFakeInstaller, type FakeBoot, type FakeBox } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { bootFakeSystem } from "@aether/node/internal/metal/installs/testing/fake-system";
import { onTestFinished } from "vitest";
import type { Stage } from "./stage.ts";

/** Blade 1 will be in the chassis m1, and blade 2 in m2, with the label gpu=yes. */
export async function declareBlades(stage: Stage): Promise<void> {
  const system = join(stage.cli.folder, "debian.raw");
  writeFileSync(system, "a system");
  await stage.run("artifact", "upload", system, "--name", "debian", "--version", "12");
  const second = `[rules.gpu]\nmatch = { serial = "LAB-2" }\nclass = "worker"\nname = "gpu-{n}"\nlabels = { chassis = "m2", gpu = "yes" }`;
  const fleet = fleetWith(`labels = { chassis = "m1" }\n${second}`, "runs_workloads = false")
    .replace("<glob> LAB-*", "LAB-1")
    .replace('artifact = "debian:12"', '$&, contents = "cloud-init"');
  const file = join(stage.cli.folder, "blades.toml");
  writeFileSync(file, fleet);
  await stage.run("apply", file, "--yes");
}

/** What it runs ends with the test. */
export class Blade {
  readonly box: FakeBox;
  /** Of the last order to install it. */
  userData: string | undefined;
  readonly #addresses: readonly string[];
  readonly #token: string;

  static async create({ aether }: Stage, number: number): Promise<Blade> {
    const { clusterId, cas, endpoints } = aether.access();
    const token = makeToken(clusterId, cas.join(""));
    await aether.imageTokens.create({ body: { hash: token.hash } });
    return new Blade(number, endpoints, token.text);
  }

  private constructor(number: number, addresses: readonly string[], token: string) {
    this.box = { facts: anInventory(number) };
    this.#addresses = addresses;
    this.#token = token;
  }

  /** Resolves when it is told to boot its disk. */
  async bootInstaller({ stopAt, ...more }: Pick<FakeBoot, "stopAt" | "work"> = {}): Promise<void> {
    const stopping = new AbortController();
    onTestFinished(() => stopping.abort());
    await bootFakeInstaller(this.box, {
      ...more,
      addresses: this.#addresses,
      token: this.#token,
      signal: stopping.signal,
      stopAt: (order) => {
        if (order.order === "install") this.userData = Buffer.from(order.secrets.userData ?? "", "base64").toString();
        return stopAt?.(order) === true;
      },
    });
  }

  /** Resolves when it is told to boot the installer, and is off then. */
  async bootSystem(): Promise<void> {
    const recalled = Promise.withResolvers<void>();
    const agent = bootFakeSystem(this.box, this.#addresses, recalled.resolve);
    onTestFinished(() => agent.stop());
    await recalled.promise;
    agent.stop();
  }
}
