import { describe, expect, expectTypeOf, it } from "vitest";
import { InvalidCommand } from "./command.ts";
import { defineCommand, defineEvent, type EventOf } from "./define.ts";
import { between, diagnostic, NodeName, text } from "./fields.ts";
import { defineNoun } from "./noun.ts";
import { makePlainWorld } from "./testing/plain-world.ts";
import { makeRegistry } from "./registry.ts";

const watts = between(1, 100);
const LampLit = defineEvent({ type: "LampLit", v: 1, level: 1, fields: { watts } });
const LampRemoved = defineEvent({ type: "LampRemoved", v: 1, level: 1, fields: {} });
const lampEvents = [LampLit, LampRemoved];
type LampEvent = EventOf<(typeof lampEvents)[number]>;

const operator = { roles: ["operator"], id: NodeName } as const;
const LightLamp = defineCommand({ ...operator, type: "LightLamp", fields: { watts } });
const FailLamp = defineCommand({ ...operator, type: "FailLamp", fields: { room: text(4), error: diagnostic(4) } });

const lamp = defineNoun({
  name: "lamp",
  events: lampEvents,
  commands: [LightLamp.decidedBy((_, command) => ({ events: [LampLit.of(command.id, { watts: command.watts })] }))],
  evolve: (_: number | undefined, event: LampEvent) => (event.type === "LampLit" ? event.watts : undefined),
});
const registry = makeRegistry([lamp]);
const context = { actor: { name: "ops", role: "operator" }, at: 0, bits: "" } as const;

describe("a command's constructor", () => {
  it("makes what the parser makes, and the noun's rule decides it", () => {
    const command = LightLamp.of("desk", { watts: 40, ifVersion: 0 });
    expectTypeOf(command.type).toEqualTypeOf<"LightLamp">();
    expect(command).toEqual(LightLamp.parse({ type: "LightLamp", id: "desk", ifVersion: 0, watts: 40 }));
    expect(registry.command("LightLamp")?.decide(makePlainWorld(registry), command, context)).toEqual({
      events: [{ type: "LampLit", v: 1, id: "desk", watts: 40 }],
    });
  });

  it("throws the parser's refusal", () => {
    expect(() => LightLamp.of("desk", { watts: 101 })).toThrow(InvalidCommand);
    // @ts-expect-error The compiler refuses it too.
    expect(() => LightLamp.of("desk", { volts: 12 })).toThrow('field "volts" is not known');
  });

  it("truncates a diagnostic between characters, and no other text", () => {
    expect(FailLamp.of("desk", { room: "hall", error: "burnt out" }).error).toBe("burn");
    expect(FailLamp.of("desk", { room: "hall", error: "hot🔥" }).error).toBe("hot");
    expect(() => FailLamp.of("desk", { room: "kitchen", error: "" })).toThrow('field "room"');
    expect(FailLamp.parse({ type: "FailLamp", id: "desk", room: "hall", error: "burnt" })).toMatchObject({ reason: "invalid" });
  });
});
