/** The members' side of secrets: one that an operator changes now and then, and a model of the service that gives it to agents. */
import { SetSecret } from "@aether/core/internal/workloads/secret/commands";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { seal, unseal, type SealingKey } from "@aether/node/internal/workloads/secrets/seal";
import { secretGrants } from "@aether/core/internal/registry";
import type { SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { Running } from "../../cluster/node.ts";
import { secretPath as path } from "../delivery/operator.ts";

const key: SealingKey = { id: "0123456789abcdef", cipher: Buffer.alloc(32, 1), nonce: Buffer.alloc(32, 2) };
const barrierMs = 3_000;
const answerMs = 5_000;

/** The values are 1, 2, 3 … */
export function changeSecrets(scene: Scene): void {
  const next = () => SetSecret.of(path, { sealed: seal(key, path, Buffer.from(String(scene.count("secretsSet")))) });
  insist(scene.cluster, next(), () => scene.repeat("secrets", 0.01, () => scene.cluster.order(next())));
}

/** Any member answers, after a read barrier and by the product's grants. */
export function fetchSecrets({ cluster }: Scene, simHost: SimHost, { clock }: WorkHost, paths: readonly string[]) {
  const outage = (fault: string): FetchedSecret => ({ fault, isOutage: true });
  return new Promise<readonly FetchedSecret[]>((resolve) => {
    const end = (ms: number, answers: readonly FetchedSecret[]): void => void clock.after(ms, () => resolve(answers));
    end(
      answerMs,
      paths.map(() => outage("no member answers")),
    );
    if (cluster.world.now < Math.max(simHost.cutUntil.in, simHost.cutUntil.out)) return;
    const serve = async ({ store, gateway }: Running, back: (then: () => void) => void): Promise<void> => {
      const at = await gateway.barrier(barrierMs);
      const granted = secretGrants.flatMap((grant) => grant.pathsFor(store.world, simHost.name));
      const answers = paths.map((one) => {
        const sealed = typeof at === "number" && granted.includes(one) ? sealedAt(store.world, one) : undefined;
        const value = sealed && unseal(key, one, sealed);
        return value ? { value: value.toString("base64") } : outage("no leader grants it");
      });
      back(() => end(0, answers));
    };
    const member = cluster.stream("outages/secrets").pick(cluster.nodes);
    cluster.reach(member, (running, back) => void serve(running, back).catch((error: unknown) => cluster.failed(error)));
  });
}
