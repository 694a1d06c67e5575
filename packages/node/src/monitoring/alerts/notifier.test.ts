/** The shipped controller over a world of rules, with time that the test moves. */
import { AgentReturned } from "@aether/core/internal/cluster/agent/events";
import { AlertBench, minutes } from "@aether/core/internal/monitoring/alert-evaluation/testing/alert-bench";
import { AcknowledgeAlerts, SilenceAlerts } from "@aether/core/internal/monitoring/alert/commands";
import { AlertRaised } from "@aether/core/internal/monitoring/alert/events";
import { statementFrom } from "@aether/core/internal/monitoring/finding/statement";
import {
  OrderNotification,
  PauseReceiver,
  ResumeReceiver,
  SetReceiver,
} from "@aether/core/internal/monitoring/receiver/commands";
import { receiver } from "@aether/core/internal/monitoring/receiver/receiver";
import { receivers } from "@aether/core/internal/monitoring/receiver/state";
import type { ReceiverSpec } from "@aether/core/internal/monitoring/receiver/target";
import { spec } from "@aether/core/internal/monitoring/receiver/testing/samples";
import { formatBody, formatTitle, type Notification } from "@aether/core/internal/monitoring/receiver/text";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import type { Answer } from "@aether/store/internal/types";
import { expect, it } from "vitest";
import { alerts } from "@aether/core/internal/monitoring/alert/state";
import type { Reconciler } from "../../cluster/runner/controller.ts";
import { notifierController } from "./notifier.ts";
import { requestsFor } from "./requests.ts";

const rack = Array.from({ length: 40 }, (_, at) => `r${at + 10}`);

class Stage extends AlertBench {
  readonly attempts: Notification[] = [];
  fault = "";
  hasQuorum = true;
  #leader = this.#elect();
  #wakeAt = 0;
  #index = 0;

  constructor(changes: Partial<ReceiverSpec> | null = {}) {
    super();
    this.join(rack);
    if (changes !== null) this.do(SetReceiver.of("ops", { spec: { ...spec, ...changes } }));
  }

  changeLeader(): void {
    this.#leader = this.#elect();
    this.#wakeAt = 0;
  }

  sweep(): void {
    void this.#leader.reconcile({ changed: new Set(), due: [], sweep: true }, this.now);
  }

  /** The titles of the attempts in this time. A pass comes only after an entry, or when it was asked for. */
  async during(ms: number): Promise<readonly string[]> {
    const before = this.attempts.length;
    const until = this.now + ms;
    for (this.pass(); this.now < until;) {
      if (this.#wakeAt > this.now && this.#index === this.world.index) this.wait(Math.min(10_000, this.#wakeAt - this.now));
      else {
        const changed = new Set(
          [...this.world.all(alerts)].flatMap(({ id, index }) => (index > this.#index ? `alert/${id}` : [])),
        );
        this.#wakeAt = Infinity;
        this.#index = this.world.index;
        await this.#leader.reconcile({ changed, due: [], sweep: false }, this.now);
        await new Promise(setImmediate);
      }
    }
    return this.attempts.slice(before).map(({ message }) => formatTitle(message).replace("[home] ", ""));
  }

  #elect(): Reconciler {
    const wakeIn = (ms: number): void => void (this.#wakeAt = Math.min(this.#wakeAt, this.now + ms));
    return notifierController({
      timers: { now: () => this.now - this.stepped },
      gateway: { barrier: () => Promise.resolve(this.hasQuorum ? 1 : null) },
      deliver: (_target, notification) => (
        this.attempts.push(notification),
        Promise.resolve({ arrived: this.fault === "", fault: this.fault })
      ),
    }).start({
      world: this.world,
      isActive: () => true,
      wake: () => wakeIn(0),
      wakeIn,
      submit: (command) => (this.do(command, memberOf("n1")), Promise.resolve({ ok: true } as Answer)),
    });
  }
}

it("a rack that is lost within some seconds is one message, and its return another", async () => {
  const stage = new Stage();
  stage.lose(...rack.slice(0, 5));
  expect(await stage.during(20_000)).toEqual([]);
  stage.lose(...rack.slice(5));
  stage.changeLeader();
  expect(await stage.during(20_000)).toEqual(["WARNING: node r10 is lost (and 39 more)"]);
  expect(formatBody(stage.attempts[0]!)).toMatch(
    /^WARNING node-lost, 40: r10, .* r29 and 20 more\n- node r10 is lost\n.*aether node show r10\n[^]*ack node-lost$/,
  );
  stage.bringBack(...rack);
  expect(await stage.during(minutes(300))).toEqual(["RESOLVED: node r10 is lost (and 39 more)"]);
});

it("reminds until somebody acknowledges, also after a change of leader", async () => {
  const stage = new Stage({ repeatMs: minutes(10) });
  stage.lose("r10");
  expect(await stage.during(minutes(8))).toHaveLength(1);
  stage.changeLeader();
  expect(await stage.during(minutes(14))).toEqual(["REMINDER: node r10 is lost", "REMINDER: node r10 is lost"]);
  stage.do(AcknowledgeAlerts.of("node-lost:*", { note: "" }));
  expect(await stage.during(minutes(30))).toEqual([]);
});

it("says nothing of what is silenced, until it outlasts the silence", async () => {
  const stage = new Stage();
  stage.do(SilenceAlerts.of("*:r1*", { forMs: minutes(10), because: "" }));
  stage.lose("r10", "r11");
  expect(await stage.during(minutes(2))).toEqual([]);
  stage.bringBack("r11");
  expect(await stage.during(minutes(7))).toEqual([]);
  expect(await stage.during(minutes(2))).toEqual(["WARNING: node r10 is lost"]);
});

it("tells a receiver of critical alerts when a warning becomes one, although it was acknowledged", async () => {
  const stage = new Stage({ severity: "critical", only: ["node-lost:r10"] });
  stage.lose("r10", "r11");
  expect(await stage.during(minutes(1))).toEqual([]);
  stage.do(AcknowledgeAlerts.of("node-lost:*", { note: "" }));
  stage.rule("node-lost", { severity: "critical" });
  expect(await stage.during(minutes(1))).toEqual(["CRITICAL: node r10 is lost"]);
});

it("tries again under one key, shows that it fails, and loses nothing in a long outage", async () => {
  const stage = new Stage();
  stage.fault = "it answers with status 503";
  stage.lose("r10");
  await stage.during(minutes(5));
  stage.changeLeader();
  expect((await stage.during(minutes(45))).length).toBeLessThan(20);
  expect(new Set(stage.attempts.map(({ key }) => key)).size).toBe(1);
  expect(stage.firing).toContain("receiver-failing:ops warning");
  stage.lose("r11");
  await stage.during(minutes(25));
  stage.fault = "";
  const [first] = await stage.during(minutes(6));
  expect([first, stage.firing.length]).toEqual(["WARNING: node r10 is lost (and 2 more)", 2]);
});

it("waits no longer when the log's time is ahead of the clock", async () => {
  const stage = new Stage();
  stage.lose("r10");
  stage.pass();
  stage.now -= minutes(600);
  stage.stepped = -minutes(600);
  expect(await stage.during(40_000)).toHaveLength(1);
});

it("goes on gathering alerts for one message when the clock is set ahead and a sweep follows", async () => {
  const stage = new Stage();
  stage.lose("r10");
  expect(await stage.during(10_000)).toEqual([]);
  stage.now += minutes(1);
  stage.stepped = minutes(1);
  stage.sweep();
  stage.lose("r11");
  expect(await stage.during(minutes(1))).toEqual(["WARNING: node r10 is lost (and 1 more)"]);
});

it("a heartbeat comes only while a quorum confirms the leader, and writes nothing", async () => {
  const stage = new Stage({ target: { type: "heartbeat", url: "https://ping.example.org", everyMs: 60_000 } });
  const { index } = stage.world;
  expect(await stage.during(minutes(3))).toHaveLength(3);
  stage.hasQuorum = false;
  expect([await stage.during(minutes(3)), stage.world.index]).toEqual([[], index]);
});

it("a receiver that a restore has made is told nothing until an operator resumes it", async () => {
  const stage = new Stage(null);
  stage.apply(...(receiver.backup!.restore("ops", undefined, spec) as never[]));
  stage.lose("r10");
  expect(await stage.during(minutes(5))).toEqual([]);
  expect(stage.firing).toContain("receiver-restored:ops warning");
  stage.do(ResumeReceiver.of("ops", {}));
  expect(await stage.during(minutes(1))).toEqual(["WARNING: node r10 is lost"]);
});

it("a restored receiver hears nothing of an alert that has come and gone during the rebuild", async () => {
  const stage = new Stage(null);
  stage.apply(...(receiver.backup!.restore("ops", undefined, spec) as never[]));
  stage.lose("r10");
  await stage.during(minutes(1));
  stage.apply(AgentReturned.of("r10", {}));
  await stage.during(minutes(5));
  stage.do(ResumeReceiver.of("ops", {}));
  expect(await stage.during(minutes(5))).toEqual([]);
});

it("receivers that are resumed together hear nothing of their pause", async () => {
  const stage = new Stage(null);
  for (const name of ["ops", "pager"]) stage.apply(...(receiver.backup!.restore(name, undefined, spec) as never[]));
  await stage.during(minutes(5));
  stage.do(ResumeReceiver.of("ops", {}));
  expect(await stage.during(1_000)).toEqual([]);
  stage.do(ResumeReceiver.of("pager", {}));
  expect(await stage.during(minutes(5))).toEqual([]);
});

it("a receiver that was at work hears of another's pause after a restore, and of its end", async () => {
  const stage = new Stage();
  stage.apply(...(receiver.backup!.restore("pager", undefined, spec) as never[]));
  expect(await stage.during(minutes(1))).toEqual(["WARNING: receiver pager has come from a backup, and is told nothing yet"]);
  stage.do(SetReceiver.of("ops", { spec: { ...spec, repeatMs: minutes(10) } }));
  stage.do(ResumeReceiver.of("pager", {}));
  expect(await stage.during(minutes(5))).toEqual(["RESOLVED: receiver pager has come from a backup, and is told nothing yet"]);
});

it("a message names every remedy of an alert, with its cost", async () => {
  const stage = new Stage({ only: ["member-down:*"] });
  const cost = { kind: "data", text: "its volumes" } as const;
  const finding = {
    summary: "member n2 does not answer",
    next: { when: "to bring it back", command: "aether cluster start" },
    alternatives: [{ when: "if its machine is gone", command: "aether node replace n2", cost }],
  };
  stage.apply(AlertRaised.of("member-down:n2", { ...statementFrom(finding, "warning"), noun: "node", silenced: false }));
  stage.do(OrderNotification.of("ops", { reminder: false }), memberOf("n1"));
  await stage.during(1_000);
  expect(formatBody(stage.attempts[0]!)).toContain(
    "  to bring it back: aether cluster start\n  if its machine is gone (it costs its volumes): aether node replace n2\n",
  );
});

it("a resumed receiver is told what is true now, and not the message that waited", async () => {
  const stage = new Stage({ only: ["node-lost:*"] });
  stage.fault = "it answers with status 503";
  stage.lose("r10");
  await stage.during(minutes(1));
  stage.do(PauseReceiver.of("ops", {}));
  stage.fault = "";
  stage.bringBack("r10");
  expect(await stage.during(minutes(5))).toEqual([]);
  stage.do(ResumeReceiver.of("ops", {}));
  expect(await stage.during(minutes(2))).toEqual(["RESOLVED: node r10 is lost"]);
});

it("the heartbeat stops while no receiver gets its messages", async () => {
  const stage = new Stage();
  stage.do(
    SetReceiver.of("alive", {
      spec: { ...spec, target: { type: "heartbeat", url: "https://ping.example.org", everyMs: 60_000 } },
    }),
  );
  const beats = async (ms: number) => (await stage.during(ms)).filter((title) => title.startsWith("TEST")).length;
  stage.fault = "it answers with status 404";
  stage.lose("r10");
  expect(await beats(minutes(7))).toBeGreaterThan(4);
  expect(await beats(minutes(10))).toBe(0);
  stage.fault = "";
  expect(await beats(minutes(7))).toBeGreaterThan(0);
});

it("PagerDuty pages again for a rule's next subject, although the first is acknowledged there; all is resolved in the end", async () => {
  const stage = new Stage({ repeatMs: minutes(10) });
  const open = new Set<string>();
  /** How many incidents have begun in this time, and how many are open. A trigger under an open key pages nobody. */
  const incidents = async (ms: number) => {
    const before = stage.attempts.length;
    await stage.during(ms);
    const events = stage.attempts
      .slice(before)
      .flatMap((one) => requestsFor({ type: "pagerduty", token: "t" }, one, 0))
      .map(({ body }) => JSON.parse(body) as { event_action: string; dedup_key: string });
    const begun = events.filter(({ event_action, dedup_key }) =>
      event_action === "resolve" ? void open.delete(dedup_key) : !open.has(dedup_key) && open.add(dedup_key),
    );
    return [begun.length, open.size];
  };
  stage.lose("r10", "r11");
  expect(await incidents(minutes(15))).toEqual([1, 1]);
  stage.lose("r12");
  stage.changeLeader();
  expect(await incidents(minutes(1))).toEqual([1, 1]);
  stage.bringBack("r12");
  expect(await incidents(minutes(1))).toEqual([0, 1]);
  // These requests arrive, and their answers do not.
  stage.fault = "it does not answer";
  stage.rule("receiver-failing", { enabled: false });
  stage.lose("r13");
  await incidents(minutes(70));
  stage.fault = "";
  stage.bringBack("r10", "r11", "r13");
  expect((await incidents(minutes(10)))[1]).toBe(0);
});

const sites = Array.from({ length: 120 }, (_, at) => `edge${at + 100}`);

it("a silence holds beyond a rule's 100 alerts, and hides nothing else there", async () => {
  const stage = new Stage();
  stage.join(sites);
  stage.do(SilenceAlerts.of("node-lost:edge*", { forMs: minutes(10), because: "" }));
  stage.lose(...sites);
  expect(await stage.during(minutes(3))).toEqual([]);
  stage.lose("r10");
  expect(await stage.during(minutes(3))).toEqual(["WARNING: node-lost also fires for r10"]);
  expect((await stage.during(minutes(6))).join()).toContain("node edge100 is lost (and 120 more)");
});

it("a receiver hears of its own subjects in an overflow", async () => {
  const stage = new Stage({ only: ["*:r1*"] });
  stage.join(sites);
  stage.lose(...sites, "r10", "r20");
  expect(await stage.during(minutes(1))).toEqual(["WARNING: node-lost also fires for r10"]);
  stage.bringBack(...sites, "r10", "r20");
  expect(await stage.during(minutes(2))).toEqual(["RESOLVED: node-lost also fires for r10"]);
});

it("others that join an overflow are no news to it, and it hears when its own have left", async () => {
  const stage = new Stage({ only: ["*:r1*"] });
  stage.join(sites);
  stage.lose(...sites, "r10");
  expect(await stage.during(minutes(2))).toEqual(["WARNING: node-lost also fires for r10"]);
  stage.lose("r20");
  expect(await stage.during(minutes(3))).toEqual([]);
  stage.lose("r11");
  expect(await stage.during(minutes(3))).toEqual(["WARNING: node-lost also fires for r10, r11"]);
  stage.bringBack("r10", "r11");
  expect(await stage.during(minutes(4))).toEqual(["RESOLVED: node-lost also fires for r10, r11"]);
  stage.bringBack(...sites, "r20");
  expect(await stage.during(minutes(4))).toEqual([]);
});

it("a receiver of critical alerts is not told of one that comes out of its silence as a warning, but of its end", async () => {
  const stage = new Stage({ severity: "critical" });
  stage.rule("node-lost", { severity: "critical" });
  stage.lose("r10");
  expect(await stage.during(minutes(1))).toEqual(["CRITICAL: node r10 is lost"]);
  stage.do(SilenceAlerts.of("node-lost:r10", { forMs: minutes(10), because: "" }));
  stage.rule("node-lost", { severity: "warning" });
  expect(await stage.during(minutes(15))).toEqual([]);
  stage.bringBack("r10");
  expect(await stage.during(minutes(2))).toEqual(["RESOLVED: node r10 is lost"]);
});

it("a receiver that gets other patterns is told what fires already; one that gets other times is not", async () => {
  const stage = new Stage({ only: ["*:r1*"] });
  stage.lose("r10", "r20");
  expect(await stage.during(minutes(1))).toEqual(["WARNING: node r10 is lost"]);
  stage.do(SetReceiver.of("ops", { spec: { ...spec, only: ["*:r1*"], repeatMs: 0 } }));
  expect(await stage.during(minutes(1))).toEqual([]);
  stage.do(SetReceiver.of("ops", { spec: { ...spec, only: ["*:r2*"], repeatMs: 0 } }));
  expect(await stage.during(minutes(1))).toEqual(["WARNING: node r20 is lost"]);
});

it("a restore that changes a receiver drops the message that waited, and tells all that fires", async () => {
  const stage = new Stage({ only: ["*:r1*"] });
  stage.fault = "it answers with status 404";
  stage.lose("r10", "r20");
  await stage.during(minutes(1));
  stage.fault = "";
  stage.apply(...(receiver.backup!.restore("ops", stage.world.get(receivers, "ops")?.row, spec) as never[]));
  expect((await stage.during(minutes(1))).at(0)).toBe("WARNING: node r10 is lost (and 1 more)");
});
