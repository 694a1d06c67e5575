import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import type { Command } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { Stored } from "../../kernel/world.ts";
import { PauseReceiver, RemoveReceiver, ResumeReceiver, SetReceiver, TestReceiver } from "./commands.ts";
import { receivers, type ReceiverRow } from "./state.ts";
import { ReceiverSpec } from "./target.ts";

const ReceiverShown = named(
  "Receiver",
  Struct({
    name: Text,
    ...ReceiverSpec.fields,
    /** `restored`: it came from a backup, and is paused until an operator resumes it. */
    state: Schema.Literals(["ready", "sending", "failing", "paused", "restored"]),
    fault: NullOr(Struct({ text: Text, since: Count })),
    deliveredAt: NullOr(Count),
    /** The newest test. `fault` is null while it runs, and empty when it has arrived. */
    test: NullOr(Struct({ index: Count, at: Count, fault: NullOr(Text) })),
  }),
);
export type ReceiverShown = typeof ReceiverShown.Type;

const ReceiverList = named("Receivers", Struct({ index: Count, receivers: Schema.Array(ReceiverShown) }));
export type ReceiverList = typeof ReceiverList.Type;

const write = { path: "/v1/receivers/{name}", roles: ["operator"], params: { name: Text }, success: Written } as const;

const verb = (word: string, summary: string, command: { unparsed(id: string, fields: object): Command }) =>
  route({
    ...write,
    method: "POST",
    path: `${write.path}/${word}`,
    summary,
    command: (_world, { params }) => command.unparsed(params.name, {}),
  });

export const receiverRoutes = routeGroup("receivers", "Who is told of alerts.", {
  list: route({
    method: "GET",
    path: "/v1/receivers",
    roles: readers,
    summary: "All receivers, and how delivery goes",
    query: consistency,
    success: ReceiverList,
    read: (world, { index }) => ({
      index,
      receivers: Array.from(world.all(receivers), shown).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    }),
  }),
  set: route({
    ...write,
    method: "PUT",
    summary: "Declare a receiver",
    payload: ReceiverSpec,
    command: (_world, { params, payload }) => SetReceiver.unparsed(params.name, { spec: payload }),
  }),
  remove: route({
    ...write,
    method: "DELETE",
    summary: "Remove a receiver",
    command: (_world, { params }) => RemoveReceiver.unparsed(params.name, {}),
  }),
  pause: verb("pause", "Send it nothing for now", PauseReceiver),
  resume: verb("resume", "Tell it what it has missed, and go on", ResumeReceiver),
  test: verb("test", "Have the leader send it a test; the outcome appears in the list", TestReceiver),
});

/** It stands until another test is asked for, or a later message arrives. */
function failedTest({ test, delivered }: ReceiverRow): ReceiverRow["fault"] {
  if (test === null || test.fault === null || test.fault === "") return null;
  const hasArrivedSince = delivered !== null && (delivered.at > test.at || delivered.index >= test.index);
  return hasArrivedSince ? null : { text: `its last test failed: ${test.fault}`, since: test.at };
}

function receiverState({ paused, pending }: ReceiverRow, fault: ReceiverShown["fault"]): ReceiverShown["state"] {
  if (paused === "operator") return "paused";
  if (paused === "restored") return "restored";
  if (fault !== null) return "failing";
  return pending === null ? "ready" : "sending";
}

function shown({ id, row }: Stored<ReceiverRow>): ReceiverShown {
  const { spec, delivered, test } = row;
  const fault = row.fault ?? failedTest(row);
  return {
    name: id,
    ...spec,
    state: receiverState(row, fault),
    fault,
    deliveredAt: delivered?.at ?? null,
    test,
  };
}
