/** When a service is ready. Compose never restarts an unhealthy container, so its check becomes `readiness`. */
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { child, isTrue, itemsOf, scalarText, textAt, type Node } from "../read/tree.ts";
import { literal, type Conversion, type Table, type Take } from "./conversion.ts";
import { imageOf, keyOf, runsOwnProgram } from "./image-settings.ts";
import { hideInCommand } from "./hidden-values.ts";
import { serviceName } from "./names.ts";

/** "unsure": its ports are only those of its image, and it may listen on none of them. */
export type TcpPorts = "none" | "sure" | "unsure";

const dayMs = 86_400_000;

/** As in Docker, each key that the file leaves out is the image's. */
export function convertCheck(c: Conversion, take: Take, service: Node, ports: TcpPorts): Table {
  const check = take("healthcheck");
  const field = c.open(check, "healthcheck");
  const written = itemsOf(field("test"));
  const isDisabled = isTrue(field("disable"));
  const inherited = findInherited(c, service);
  const [kind, ...words] = written.length > 0 ? convertTest(c, service, written) : (inherited?.test ?? []).map(literal);
  const times = {
    interval: unlessZero(field("interval")) ?? durationText(inherited?.intervalMs),
    timeout: unlessZero(field("timeout")) ?? durationText(inherited?.timeoutMs) ?? "30s",
    grace: scalarText(field("start_period")) ?? durationText(inherited?.startPeriodMs),
    failures: Number(scalarText(field("retries"))) || (inherited?.retries && Math.min(inherited.retries, 1_000)),
  };
  if (check !== undefined && kind === undefined && !isDisabled && imageOf(c, service) !== undefined)
    c.note("changed", check.place, `${check.place.key} has no test, and none of its image is known`, "add one");
  if (kind === undefined || kind === "NONE" || isDisabled) return checkOfPorts[ports];
  if (check !== undefined && kind !== "CMD" && kind !== "CMD-SHELL")
    c.note("refused", check.place, `${check.place.key}.test does not say how it runs`, "begin the list with CMD or CMD-SHELL");
  return { readiness: { command: kind === "CMD" ? words : words.join(" "), ...times } };
}

/** The first word says how the others run, so it is never a secret. */
function convertTest(c: Conversion, service: Node, [kind, ...words]: readonly Node[]): readonly string[] {
  const name = serviceName(c.project, keyOf(c, service));
  return [scalarText(kind) ?? "", ...words.map((word) => hideInCommand(c, name, word))];
}

/** Both keys keep the blueprint from adding a `health` check of the first TCP port. */
const checkOfPorts: Readonly<Record<TcpPorts, Table>> = {
  none: {},
  sure: { readiness: { interval: "2s" } },
  unsure: { health: false },
};

/** Under Compose a worker fails the check of its web server's image, and runs on. Here it would be rolled back. */
function findInherited(c: Conversion, service: Node): ImageSettings["healthcheck"] {
  const healthcheck = imageOf(c, service)?.settings?.healthcheck;
  if (healthcheck?.test[0]?.startsWith("CMD") !== true) return undefined;
  const key = keyOf(c, service);
  const isAwaited = [...c.project.services.values()].some(
    (other) => textAt(child(child(other, "depends_on"), key), "condition") === "service_healthy",
  );
  if (isAwaited || child(service, "healthcheck") !== undefined || !runsOwnProgram(service)) return healthcheck;
  const message = `${key} has a command of its own, so its image's HEALTHCHECK is not used`;
  return c.note("assumed", service.place, message, "to use it, add healthcheck: {interval: 30s}");
}

/** Docker takes a time of zero for one that is not set. */
function unlessZero(time: Node | undefined): string | undefined {
  const text = scalarText(time);
  return /^0+(?:ms|[smh])?$/.test(text ?? "") ? undefined : text;
}

function durationText(ms: number | undefined): string | undefined {
  if (ms === undefined) return undefined;
  const allowed = Math.min(Math.max(ms, 100), dayMs);
  return allowed % 1_000 === 0 ? `${allowed / 1_000}s` : `${allowed}ms`;
}
