/** The faults that are aimed at a flip. */
import { SetAuditSink } from "@aether/core/internal/sites/audit-sink/commands";
import type { Stream } from "../../world/stream.ts";
import { cut, kill, reboot, spoilDisk, suspend } from "../cluster/agents/faults.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { End } from "./end.ts";
import type { Link } from "./link.ts";

const untilOf = ({ cluster }: Scene, ms: number): number => Math.min(cluster.world.now + ms, cluster.faultsEndAt);

function pull(scene: Scene, link: Link, cables: readonly number[], draw: Stream): void {
  const until = untilOf(scene, draw.between(100, draw.pick([3_000, 40_000])));
  for (const cable of cables) link.pulledUntil[cable] = until;
}

/** Within a moment from now, at either end. */
export function strike(scene: Scene, link: Link, chance: number, phase: string): void {
  const draw = scene.cluster.stream("flips/faults");
  if (!draw.chance(chance)) return;
  const end: End = draw.pick(link.ends);
  const { simHost } = end;
  const faults = {
    killedAgent: () => kill(scene, simHost, draw),
    killedTrial: () => void (end.trial = null),
    killedBoth: () => [(end.trial = null), kill(scene, simHost, draw)],
    powerCut: () => reboot(scene, simHost, draw),
    hungAgent: () => suspend(scene, simHost, draw),
    cutOff: () => cut("in", "out")(scene, simHost, draw),
    badDisk: () => spoilDisk(scene, simHost, draw),
    oneCable: () => pull(scene, link, [draw.below(2)], draw),
    bothCables: () => pull(scene, link, [0, 1], draw),
  };
  const [name, fault] = draw.pick<[string, () => unknown]>(Object.entries(faults));
  scene.cluster.world.after(draw.around(draw.pick([5, 400])), null, "flip fault", () => {
    if (!scene.hasFaults || simHost.process?.paused !== false) return;
    scene.count(name);
    scene.count(`struck.${phase}`);
    simHost.record(`is struck after ${phase}: ${name}`);
    fault();
  });
}

/** While the coordinator writes its files. The participant restarts without the outcome, which a fault at a random moment rarely brings about. */
export function strikeParticipant(scene: Scene, link: Link, chance: number): void {
  const end = link.ends.find(({ note }) => note?.order.role === "participant" && note.phase === "verified");
  if (end === undefined || !scene.hasFaults || !scene.cluster.stream("flips/participant").chance(chance)) return;
  scene.count("killedParticipant");
  end.simHost.record("loses its trial's process during the confirmation");
  end.trial = null;
}

/** A copy falls behind. The cluster learns it only from the next facts. */
export function degradeReplication(scene: Scene, link: Link, draw: Stream): void {
  if (!scene.hasFaults) return;
  scene.count("resyncs");
  link.resyncsUntil = untilOf(scene, draw.between(2_000, 15_000));
}

/** Nothing ships to it, so it lags after 5 s, until the operator removes it. */
export function addLaggingSink({ cluster }: Scene): void {
  const spec = { target: { type: "file", folder: "/audit" }, maxLagMs: 5_000, gate: true } as const;
  cluster.order(SetAuditSink.of("vault", { spec }));
}
