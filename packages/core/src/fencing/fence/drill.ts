/** What would stop if the members were gone now (docs/concepts/without-members.md). */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { cutOffChooser, stopsWhenCutOff } from "../../workloads/placement/cut-off.ts";
import { isActive, placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { poolOf } from "../../workloads/pool/state.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { workloads, type WorkloadRow } from "../../workloads/workload/state.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";

const Text = Schema.String;
/** `next`: what would keep it going. */
const Stop = Schema.Struct({ kind: Schema.Literals(["entrance", "instance"]), name: Text, node: Text, why: Text, next: Text });
type Stop = typeof Stop.Type;
type Cause = Pick<Stop, "why" | "next">;

export const QuorumDrill = named(
  "QuorumDrill",
  Schema.Struct({
    stops: Schema.Array(Stop),
    /** Jobs whose due times would wait for a leader. */
    schedules: Schema.Array(Text),
    /** Workloads whose secrets are kept off the disk. With no member left, an instance waits for one after its node's reboot. */
    needSecrets: Schema.Array(Text),
    goesOn: Schema.Struct({ entrances: Count, instances: Count }),
  }),
);
export type QuorumDrill = typeof QuorumDrill.Type;

export function drillQuorum(world: World): QuorumDrill {
  const stops = new Array<Stop>();
  const schedules = new Array<string>();
  const goesOn = { entrances: [...world.all(entrances)].filter(({ row }) => !row.closing).length, instances: 0 };
  const needSecrets = new Set<string>();
  for (const workload of world.all(workloads)) {
    if (workload.row.nextRunAt !== null) schedules.push(workload.id);
    const choose = cutOffChooser(world, workload);
    for (const { row } of world.by(placements, "workload", workload.id)) {
      if (!isActive(row)) continue;
      const name = `${row.workload}.${row.slot}`;
      const { node } = row;
      if (row.stay !== true && namesMembersSecret(world, workload.row)) needSecrets.add(workload.id);
      if (!stopsWhenCutOff(row)) goesOn.instances += 1;
      else stops.push({ kind: "instance", name, node, ...explainStop(world, workload, row, choose(node) === "run") });
    }
  }
  const keyOf = ({ kind, name }: Stop): string => `${kind} ${name}`;
  return {
    stops: stops.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)),
    schedules: schedules.toSorted(),
    needSecrets: [...needSecrets].toSorted(),
    goesOn,
  };
}

/** Whether the workload uses a secret that it must get from the members. Any other secret is a file on the node. */
const namesMembersSecret = (world: World, { spec }: WorkloadRow): boolean =>
  secretPathsOf(spec.template, spec.tenant ?? null).some(
    (path) => (sealedAt(world, path) ?? storeFor(world, path)) !== undefined,
  );

function explainStop(
  world: World,
  { id, row: { spec } }: Stored<WorkloadRow>,
  { node }: PlacementRow,
  wouldRunOn: boolean,
): Cause {
  const restart = `aether workload restart ${nameOfWorkload(world, id)}`;
  if (wouldRunOn) return { why: "it was placed under an earlier choice", next: restart };
  if (spec.template.whenCutOff === "stop") return { why: "its file says so", next: 'write when_cut_off = "run"' };
  const profile = world.get(agents, node)?.row.profile;
  const pool = profile === undefined ? spec.constraints.pool : poolOf(world, profile);
  return { why: "it needs its node's lease", next: `aether pool set ${pool} --when-cut-off run; ${restart}` };
}
