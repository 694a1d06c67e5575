import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import * as HttpRouter from "effect/http/HttpRouter";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import * as HttpApi from "effect/http-api/HttpApi";
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint";
import * as HttpApiGroup from "effect/http-api/HttpApiGroup";
import { afterAll, describe, expect, it } from "vitest";
import { reasons, reject, type Reason } from "../kernel/command.ts";
import { openApiDocument } from "./document.ts";
import { buildHttpApi } from "./http-api.ts";
import { problemContentType, problemOf, Problems } from "./problem.ts";
import { routeGroups } from "./routes.ts";

const committed = join(import.meta.dirname, "../../../../fixtures/api/openapi.json");

/** Each refusal stands once, and each field of an operation on one line. Refusals and indentation would be most of the file. */
function compact(text: string): string {
  const responses: Record<string, unknown> = {};
  const document = JSON.parse(text, (status, value: { description?: unknown } | null) => {
    if (!/^[45]\d\d$/.test(status) || !String(value?.description).startsWith("Refused: ")) return value;
    const first = (responses[`Refused${status}`] ??= value);
    return isDeepStrictEqual(first, value) ? { $ref: `#/components/responses/Refused${status}` } : value;
  }) as { components: object };
  const shared = { ...document, components: { ...document.components, responses } };
  return `${JSON.stringify(shared, null, 2)}\n`.replaceAll(/\n {8,}|\n {6}(?=[\]}])/g, "");
}

describe("the API's document", () => {
  it("is the one that is committed (rewrite it with AETHER_WRITE_DOCS=1)", () => {
    if (process.env["AETHER_WRITE_DOCS"] === "1" || process.env["AETHER_REWRITE"] === "1") {
      mkdirSync(dirname(committed), { recursive: true });
      writeFileSync(committed, compact(openApiDocument()));
    }
    expect(compact(openApiDocument())).toBe(readFileSync(committed, "utf8"));
  });

  it("names the roles of each route", () => {
    const { paths } = JSON.parse(openApiDocument()) as { paths: Record<string, unknown> };
    expect(paths["/v1/settings/{key}"]).toMatchObject({
      get: { operationId: "settings.get", "x-roles": ["member", "operator", "viewer"] },
      put: { operationId: "settings.put", "x-roles": ["operator"] },
    });
  });
});

/** One endpoint that refuses with the reason it is asked for, served as the daemon serves the real ones. */
const Refusing = HttpApi.make("refusing").add(
  HttpApiGroup.make("all").add(HttpApiEndpoint.get("refuse", "/refuse", { error: Problems })),
);
let wanted: Reason = "invalid";
const handlers = HttpApiBuilder.group(Refusing, "all", (group) =>
  group.handle("refuse", () => Effect.fail(problemOf(reject(wanted, "no", "yes"), 7))),
);
const served = HttpRouter.toWebHandler(HttpApiBuilder.layer(Refusing).pipe(Layer.provide(handlers)) as never, {
  disableLogger: true,
});

afterAll(() => served.dispose());

describe("a refusal", () => {
  it.each(Object.keys(reasons) as Reason[])("%s is answered with its own status, as a problem", async (reason) => {
    wanted = reason;
    const answer = await served.handler(new Request("http://localhost/refuse"));
    expect(answer.status).toBe(reasons[reason].status);
    expect(answer.headers.get("content-type")).toBe(problemContentType);
    expect(await answer.json()).toEqual({ reason, message: "no", hint: "yes", index: 7 });
  });

  it("can be any reason on any route", () => {
    for (const group of Object.values(buildHttpApi(routeGroups).groups)) {
      for (const endpoint of Object.values(group.endpoints)) expect(endpoint.error.size).toBeGreaterThanOrEqual(Problems.length);
    }
  });
});
