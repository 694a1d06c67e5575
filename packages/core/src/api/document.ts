/** The OpenAPI document, made from the declaration. */
import * as OpenApi from "effect/http-api/OpenApi";
import { buildDocumentedApi } from "./http-api.ts";
import { routeGroups } from "./routes.ts";

/** `/openapi.json`: a built member carries the committed copy of this text (scripts/build/build.ts). */
export const openApiDocument = (): string => `${JSON.stringify(OpenApi.fromApi(buildDocumentedApi(routeGroups)), null, 2)}\n`;
