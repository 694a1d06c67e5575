import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { showJob } from "../../storage/backup/show.ts";
import { fullNameOf, shortNameOf } from "../../workloads/names/names.ts";
import { computeSides } from "../application/sides.ts";
import { services, type Service } from "../application/state.ts";
import { CopyApplication, copyRequestFields } from "./commands.ts";
import { listJobs } from "./fill.ts";
import { AppCopyPlan, AppCopyShown } from "./shapes.ts";
import { appCopies, type AppCopy } from "./state.ts";

const common = { path: "/v1/application-copies/{name}", tenants: "own", params: { name: Schema.String } } as const;

export const appCopyRoutes = routeGroup("applicationCopies", "Copies of applications, with their data.", {
  create: route({
    ...common,
    method: "POST",
    roles: ["operator"],
    summary: "Make a copy of the application `original` under this name",
    description: "To refresh a copy, expire it, wait until it is not found, and make it again.",
    payload: Schema.Struct(copyRequestFields),
    success: writtenWith(AppCopyPlan.fields),
    command: (_world, { params, payload }) => CopyApplication.unparsed(params.name, payload),
  }),
  get: route({
    ...common,
    method: "GET",
    roles: readers,
    summary: "How far a copy has come",
    query: consistency,
    success: AppCopyShown,
    read: (world, { params: { name }, caller }) => {
      const copy = world.get(appCopies, name);
      const isVisible = copy !== undefined && sees(caller, copy.row.tenant);
      return isVisible ? showCopy(world, copy) : reject("not_found", `there is no copy ${name}`, "see: aether app list");
    },
  }),
});

function showCopy(world: World, copy: AppCopy): AppCopyShown {
  const { original, source, phase, fault = null, mask } = copy.row;
  const own = copy.row.services.flatMap((id) => world.get(services, id) ?? []);
  const namesOf = (some: readonly Service[]) => some.map(({ id }) => shortNameOf(world, id));
  const isUnready = (service: Service): boolean =>
    service.row.order === undefined && computeSides(world, service).running.some(({ ready, size }) => ready.length < size);
  return {
    name: copy.id,
    original,
    source,
    phase,
    fault,
    jobs: listJobs(world, copy).map((job) => showJob(world, job)),
    maskJob: mask === undefined ? null : fullNameOf(world, mask.job),
    starting: namesOf(own.filter(({ row }) => row.order?.kind === "start")),
    unready: namesOf(own.filter(isUnready)),
  };
}
