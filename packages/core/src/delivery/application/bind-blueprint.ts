/** The first step of `DeployApplication`: it turns a blueprint in names into one in ids, which is all that the later steps see. */
import type { Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { bindSpec, earlierId, type Scope } from "../../workloads/names/bind.ts";
import { keptNamesIn } from "../../workloads/names/kept.ts";
import { scopedNamesIn, shortNameField, shortNameOf } from "../../workloads/names/names.ts";
import { roleNamesOf } from "../../workloads/spec/roles.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { deploymentsOf } from "../deployment/state.ts";
import type { DeclaredJob } from "../release/job.ts";
import type { DeclaredService } from "../release/release.ts";
import { chooseIds, shortened, type IdRequest } from "./choose-ids.ts";
import type { DeployApplication } from "./commands.ts";
import { services } from "./state.ts";
import type { AccessScope } from "../../kernel/access-rights.ts";

type Deploy = typeof DeployApplication.Type;

/** `name` holds its id. A job has its `shortName` in its spec. */
export type BoundService = DeclaredService & { readonly shortName?: string };
export type BoundBlueprint = Omit<Deploy, "services"> & { readonly services: readonly BoundService[] };

/** The length of `PeerGroup`, less the room for a number. */
const peerGroupCharsMax = 58;

/** The caller has checked that the actor may deploy this application for this tenant. */
export function bindBlueprint(
  world: World,
  actor: Identity,
  command: Deploy,
  authorScope?: AccessScope,
): BoundBlueprint | Rejection {
  const request = buildIdRequest(actor, command);
  const ids = chooseIds(world, { ...request, authorScope });
  const idOf = (name: string): string => ids.get(name) ?? name;

  // A new id may have been another application's, whose leftovers say nothing about this one's names.
  const known = [...scopedNamesIn(world, command.id), ...keptNamesIn(world, command.id)];
  const ownTemplatesOf = (id: string): readonly Template[] =>
    known.some((each) => each.id === id && each.tenant === request.tenant) ? templatesOf(world, id) : [];
  const templates = [...ids.values()].flatMap(ownTemplatesOf);
  const peerGroupOf = (written: string): string =>
    earlierId(templates, "peer_group", written) ?? choosePeerGroup(world, request, written);
  const roles = new Map(command.services.map(({ name, content }) => [idOf(name), roleNamesOf(content.spec.template)]));
  const scopeOf = (name: string): Scope => ({
    tenant: request.tenant,
    earlier: [...ownTemplatesOf(idOf(name)), ...templates],
    application: { name: command.id, ids, declared: name, roles, peerGroupOf },
  });

  const boundServices: BoundService[] = [];
  for (const { name, settings, content } of command.services) {
    const spec = bindSpec(world, scopeOf(name), `service ${name}`, content.spec);
    if ("rejected" in spec) return spec;
    boundServices.push({ name: idOf(name), ...shortNameField(idOf(name), name), settings, content: { ...content, spec } });
  }
  const boundJobs: DeclaredJob[] = [];
  for (const { name, spec: given } of command.jobs ?? []) {
    const { shortName: _shortName, ...unnamed } = given;
    const spec = bindSpec(world, scopeOf(name), `job ${name}`, unnamed);
    if ("rejected" in spec) return spec;
    const before = spec.before?.map(idOf);
    boundJobs.push({ name: idOf(name), spec: { ...spec, ...(before && { before }), ...shortNameField(idOf(name), name) } });
  }
  return { ...command, services: boundServices, ...(command.jobs && { jobs: boundJobs }) };
}

/** All that a blueprint says about the choice of its ids. */
function buildIdRequest(actor: Identity, command: Deploy): IdRequest {
  return {
    application: command.id,
    tenant: command.tenant ?? null,
    actor,
    declared: [
      ...command.services.map(({ name }) => ({ kind: "service", name }) as const),
      ...(command.jobs ?? []).map(({ name }) => ({ kind: "job", name }) as const),
    ],
    alwaysPrefix: command.isPreview === true,
  };
}

/** What the service or job heads for, and then what it runs. A removed service with volumes has left the workload of its id. */
function templatesOf(world: World, id: string): readonly Template[] {
  const service = world.get(services, id)?.row;
  if (service !== undefined) {
    const releases = [...deploymentsOf(world, id, "open").map(({ row }) => row.release), service.restored, service.stable];
    return releases.flatMap((release) => release?.spec.template ?? []);
  }
  const workload = world.get(workloads, id)?.row;
  return [workload?.staged?.spec, workload?.spec].flatMap((spec) => spec?.template ?? []);
}

/**
 * Applications may share a peer group on purpose. But two that have a service of the same name are copies of each other, and the one that
 * comes later gets a group of its own.
 */
function choosePeerGroup(world: World, { application, tenant, declared, alwaysPrefix }: IdRequest, written: string): string {
  const others = [...world.all(services)].filter(({ row }) => row.tenant === tenant && row.application !== application);
  const membersOf = (group: string) =>
    others.filter(({ id }) => templatesOf(world, id).some(({ container }) => container?.peerGroup === group));
  const hasNamesake = membersOf(written).some(({ id }) => declared.some(({ name }) => name === shortNameOf(world, id)));
  if (!hasNamesake && !(alwaysPrefix && written !== application)) return written;
  const stem = shortened(`${application}-${written}`, peerGroupCharsMax);
  for (let number = 1; ; number++) {
    const group = number === 1 ? stem : `${stem}-${number}`;
    if (membersOf(group).length === 0) return group;
  }
}
