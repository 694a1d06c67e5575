/** The routes of machines. `{name}` is a machine's name, or that of its node. Their history is at /v1/history/machine/NAME. */
import * as Schema from "effect/Schema";
import { Reason } from "../../cluster/agent/events.ts";
import type { Command, Rejection } from "../../kernel/command.ts";
import {
  consistency,
  Count,
  listQuery,
  named,
  nextPage,
  paging,
  TrueOrFalse,
  wholeNumber,
  Written,
  writtenWith,
} from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { forwardingWorld, type Stored, type World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { Explanation, InventoryShown, MachineDetail, MachineShown, WipePreview } from "./shapes.ts";
import { explainMachine, showDetails, showInventory, showMachine, shownWipes } from "./show.ts";
import { findMachine, machines, type MachineRow } from "./state.ts";
import { phases } from "./transitions.ts";
import { noMachine, previewWipes } from "./verbs.ts";

const params = { name: Schema.String };
const read = { method: "GET", roles: readers, params } as const;
const write = { method: "POST", roles: ["operator"], params, success: Written, readFirst: true } as const;
const word = Schema.optionalKey(Schema.String);
const version = Schema.optionalKey(wholeNumber(1, Number.MAX_SAFE_INTEGER));
const wipesDescription =
  "`answer` is `{disks}`, the ids of the disks that are wiped. With `disks` it is refused if others would be. " +
  "With `force` it is refused unless `confirmVolumes` has each volume that only its node has.";

interface Unparsed {
  unparsed(id: string, fields: never): Command;
}

function commandFor(world: World, name: string, command: Unparsed, fields: object): Command | Rejection {
  const found = findMachine(world, name);
  return found === undefined ? noMachine(name) : command.unparsed(found.id, fields as never);
}

/** Finds the machine, and answers with what `show` gives and the log index. */
function ofMachine<A extends object>(
  world: World,
  name: string,
  index: number,
  show: (found: Stored<MachineRow>) => A | Rejection,
) {
  const found = findMachine(world, name);
  const shown = found === undefined ? noMachine(name) : show(found);
  return "rejected" in shown ? shown : { index, ...shown };
}

const plainVerb = (verb: string, summary: string, command: Unparsed) =>
  route({
    ...write,
    path: `/v1/machines/{name}/${verb}`,
    summary,
    command: (world, request) => commandFor(world, request.params.name, command, {}),
  });

const verbWith = <F extends Schema.Struct.Fields>(
  verb: string,
  summary: string,
  command: Unparsed,
  fields: F,
  description?: string,
) =>
  route({
    ...write,
    path: `/v1/machines/{name}/${verb}`,
    summary,
    ...(description !== undefined && { description }),
    payload: Schema.Struct(fields),
    command: (world, request) => commandFor(world, request.params.name, command, request.payload as object),
  });

export const machineRoutes = routeGroup("machines", "Hardware, from its discovery to its retirement.", {
  list: route({
    method: "GET",
    path: "/v1/machines",
    roles: readers,
    summary: "The machines",
    description: `\`held=true\` lists those that wait for a person. ${paging}`,
    query: {
      ...listQuery,
      phase: Schema.optionalKey(Schema.Literals(phases)),
      class: word,
      pool: word,
      held: Schema.optionalKey(TrueOrFalse),
    },
    success: named("Machines", Schema.Struct({ index: Count, machines: Schema.Array(MachineShown), ...nextPage })),
    list: {
      name: "machines",
      tables: [machines],
      show: (rows, id, { query, now }, world) => {
        const stored = rows.get(machines, id);
        if (stored === undefined) return undefined;
        if (query.phase !== undefined && query.phase !== stored.row.phase) return undefined;
        // `world` may be newer than the list, and may have lost this machine. So the machine's own row is read from `rows`.
        const shown = showMachine(
          {
            ...forwardingWorld(() => world),
            get: (table, key) => (table === machines && key === id ? rows : world).get(table, key),
          },
          stored,
          now,
        );
        const filters = [
          [query.class, shown.class],
          [query.pool, shown.pool],
          [query.held, String(shown.held)],
        ];
        return filters.every(([wanted, has]) => wanted === undefined || wanted === has) ? shown : undefined;
      },
    },
  }),
  get: route({
    ...read,
    path: "/v1/machines/{name}",
    summary: "One machine, with its assignment and plan",
    query: consistency,
    success: MachineDetail,
    etag: true,
    read: (world, { params: { name }, index, now }) =>
      ofMachine(world, name, index, (found) => ({ ...showMachine(world, found, now), ...showDetails(world, found.row) })),
  }),
  inventory: route({
    ...read,
    path: "/v1/machines/{name}/inventory",
    summary: "A version of a machine's facts, and what has changed",
    description: "By default the newest `version`, `against` the one before it.",
    query: { ...consistency, version, against: version },
    success: InventoryShown,
    read: (world, { params: { name }, query, index }) =>
      ofMachine(world, name, index, ({ id }) => showInventory(world, id, query)),
  }),
  explain: route({
    ...read,
    path: "/v1/machines/{name}/explain",
    summary: "Each rule and each disk, and why it matches or not",
    query: consistency,
    success: Explanation,
    read: (world, { params: { name }, index, now }) => ofMachine(world, name, index, ({ id }) => explainMachine(world, id, now)),
  }),
  wipes: route({
    ...read,
    path: "/v1/machines/{name}/wipes",
    summary: "The disks that a verb would wipe",
    description: "`verb=install` also stands for reinstall, and `release` for retire.",
    query: { ...consistency, verb: Schema.Literals(["install", "release"]), class: word, node: word },
    success: WipePreview,
    read: (world, { params: { name }, query, index, now }) =>
      ofMachine(world, name, index, ({ id }) => {
        const found = previewWipes(MachineTx.toRead(world, id, now), query.verb, query);
        return "rejected" in found ? { wipes: [], refusal: found.message } : { wipes: shownWipes(found), refusal: null };
      }),
  }),
  approve: verbWith(
    "approve",
    "Lift a hold, and allow an installation onto empty disks",
    commands.ApproveMachine,
    commands.choiceFields,
  ),
  install: verbWith(
    "install",
    "Consent to the wipe of a machine that does not serve",
    commands.InstallMachine,
    commands.installFields,
    wipesDescription,
  ),
  reinstall: verbWith(
    "reinstall",
    "Drain, wipe and install a machine",
    commands.ReinstallMachine,
    commands.installFields,
    wipesDescription,
  ),
  release: verbWith(
    "release",
    "Drain and wipe a machine, and hand it back to the rules",
    commands.ReleaseMachine,
    commands.wipeFields,
    wipesDescription,
  ),
  retire: verbWith(
    "retire",
    "Drain and wipe a machine, and refuse it from then on",
    commands.RetireMachine,
    commands.retireFields,
    wipesDescription,
  ),
  rescue: verbWith("rescue", "Drain a machine and have it boot a rescue shell", commands.RescueMachine, commands.rescueFields),
  fail: verbWith("fail", "Mark a machine as failed, and drain its node", commands.FailMachine, { reason: Reason }),
  endRescue: plainVerb("end-rescue", "End a rescue", commands.EndMachineRescue),
  inspect: plainVerb("inspect", "Have a machine read its hardware again", commands.InspectMachine),
  test: plainVerb("test", "Have a machine without a plan run its hardware tests again", commands.TestMachine),
  accept: verbWith("accept", "Let a machine in that has not passed its hardware tests", commands.AcceptMachine, {
    reason: Reason,
  }),
  cancel: plainVerb("cancel", "Take back a request, an approval or a plan", commands.CancelMachine),
  forget: plainVerb("forget", "Remove a retired machine, so that it can be discovered again", commands.ForgetMachine),
  adopt: route({
    ...write,
    path: "/v1/nodes/{name}/adopt",
    summary: "Make the machine of a joined node active, without a reboot or a write",
    success: writtenWith({ machine: Schema.String }),
    description: "`answer` is `{machine}`.",
    command: (_world, request) => commands.AdoptMachine.unparsed(request.params.name, {}),
  }),
});
